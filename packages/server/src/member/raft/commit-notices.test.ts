import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryType, type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { FakeClock } from "../../testing/index.ts";
import { CommitNotices } from "./commit-notices.ts";

/** Notices of a leader with two followers; `sent` gathers what left, as "RECEIVER KIND". */
function fixture() {
  const clock = new FakeClock();
  const sent: string[] = [];
  let flushes = 0;
  const kindOf = ({ type, entries }: Message) =>
    type !== MessageType.app ? "other" : entries.length > 0 ? "entries" : "commit";
  const network = {
    send: (message: Message) => void sent.push(`${message.to} ${kindOf(message)}`),
    flush: () => void flushes++,
  };
  const notices = new CommitNotices({ clock, network });
  const entry = { term: 1, index: 1, type: EntryType.normal, data: new Uint8Array(0) };
  const tell = (what: "entries" | "commit") => {
    for (const to of [2n, 3n])
      notices.send({ ...newMessage(MessageType.app, to), entries: what === "entries" ? [entry] : [] });
  };
  /** What leaves while `act` runs. */
  const sentBy = (act: () => void) => {
    sent.length = 0;
    act();
    return [...sent];
  };
  /** Two puts in quick succession: from then on notices wait. */
  const beQuick = () => {
    tell("commit");
    clock.advance(1);
    tell("entries");
  };
  return { clock, notices, tell, sentBy, beQuick, flushes: () => flushes };
}

test("a commit is told at once while entries come seldom", () => {
  const { clock, tell, sentBy } = fixture();
  for (let i = 0; i < 3; i++) {
    assert.deepEqual(
      sentBy(() => tell("commit")),
      ["2 commit", "3 commit"],
    );
    clock.advance(10);
    tell("entries");
  }
});

test("a commit travels with the next entries while they come quickly", () => {
  const { clock, tell, sentBy, beQuick } = fixture();
  beQuick();
  assert.deepEqual(
    sentBy(() => tell("commit")),
    [],
  );
  clock.advance(1);
  assert.deepEqual(
    sentBy(() => tell("entries")),
    ["2 entries", "3 entries"],
  );
  assert.deepEqual(
    sentBy(() => clock.advance(100)),
    [],
  );
});

test("a commit that waits for entries in vain is told after three milliseconds, and handed over", () => {
  const { clock, tell, sentBy, beQuick, flushes } = fixture();
  beQuick();
  tell("commit");
  assert.deepEqual(
    sentBy(() => clock.advance(3)),
    ["2 commit", "3 commit"],
  );
  assert.equal(flushes(), 1);
});

test("a member that asked for something is told of commits at once, the other is not", () => {
  const { clock, notices, tell, sentBy, beQuick } = fixture();
  for (const type of [MessageType.prop, MessageType.readIndex]) {
    clock.advance(1000);
    beQuick();
    notices.heard({ ...newMessage(type, 1n), from: 3n });
    assert.deepEqual(
      sentBy(() => tell("commit")),
      ["3 commit"],
    );
  }
});

test("a member that proposed is told at once until all that it was sent is committed, and no longer", () => {
  const { notices, sentBy, beQuick } = fixture();
  beQuick();
  notices.heard({ ...newMessage(MessageType.prop, 1n), from: 3n });
  const told = (commit: number, index: number) =>
    sentBy(() => notices.send({ ...newMessage(MessageType.app, 3n), commit, index }));
  assert.deepEqual([told(5, 6), told(6, 6), told(7, 7)], [["3 commit"], ["3 commit"], []]);
});

test("an answer to a member never overtakes the commit that it rests on", () => {
  const { notices, tell, sentBy, beQuick } = fixture();
  beQuick();
  tell("commit");
  const answer = () => notices.send(newMessage(MessageType.readIndexResp, 2n));
  assert.deepEqual(sentBy(answer), ["2 commit", "2 other"]);
});

test("nothing leaves once it was stopped", () => {
  const { clock, notices, tell, sentBy, beQuick } = fixture();
  beQuick();
  tell("commit");
  notices.stop();
  assert.deepEqual(
    sentBy(() => clock.advance(100)),
    [],
  );
});
