import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { emptyEntry } from "../testing/log-entries.ts";
import { isSuperseded, Outbox } from "./outbox.ts";

function message(type: keyof typeof MessageType, fields: Partial<Message> = {}): Message {
  return { ...newMessage(MessageType[type], 2n), term: 3, index: 5, logTerm: 3, ...fields };
}

const acknowledgement = message("appResp");
const heartbeatResponse = message("heartbeatResp");

/** Returns an outbox that has already sent `acknowledgement`. */
function fixture() {
  const sent: Message[] = [];
  const observed: string[] = [];
  const outbox = new Outbox({
    network: { send: (one) => void sent.push(one), flush: () => void observed.push("flush") },
    heartbeats: { sending: ({ type }) => void (type === MessageType.heartbeat && observed.push("heartbeat")) },
    sendSnapshot: () => void observed.push("snapshot"),
    onEntriesSent: (lastIndex) => void observed.push(`entries up to ${lastIndex}`),
  });

  outbox.respond(acknowledgement);
  assert.deepEqual(sent.splice(0), [acknowledgement]);
  return { outbox, sent, observed };
}

test("a snapshot bypasses the network, and entries and heartbeats are reported to their observers", () => {
  const { outbox, sent, observed } = fixture();
  const others = [
    message("app"),
    message("app", { entries: [emptyEntry, emptyEntry] }),
    message("prop", { entries: [emptyEntry] }),
    message("heartbeat"),
  ];
  for (const one of [message("snap"), ...others]) outbox.send(one);
  outbox.flush();

  assert.deepEqual([sent, observed], [others, ["snapshot", "entries up to 7", "heartbeat", "flush"]]);
});

test("a redundant acknowledgement waits for the next message to the same peer, and goes out once", () => {
  const { outbox, sent } = fixture();
  const toOther = message("heartbeatResp", { to: 3n });
  outbox.received(message("app"));
  outbox.respond(acknowledgement);
  for (const one of [toOther, heartbeatResponse, heartbeatResponse]) outbox.send(one);

  assert.deepEqual(sent, [toOther, acknowledgement, heartbeatResponse, heartbeatResponse]);
});

test("a newer acknowledgement replaces the one that waits", () => {
  const { outbox, sent } = fixture();
  const newer = message("appResp", { index: 6 });
  for (const one of [message("appResp", { index: 4 }), newer, heartbeatResponse]) outbox.respond(one);

  assert.deepEqual(sent, [newer, heartbeatResponse]);
});

test("a rejection, a vote, and an acknowledgement for another leader, term or index are sent at once", () => {
  for (const news of [{ reject: true }, { type: MessageType.voteResp }, { to: 3n }, { term: 4 }, { index: 6 }]) {
    const { outbox, sent } = fixture();
    outbox.respond({ ...acknowledgement, ...news });
    assert.equal(sent.length, 1);
  }
});

test("repeated entries or a snapshot get one acknowledgement at once, because the leader is waiting for it", () => {
  for (const received of [message("app", { entries: [emptyEntry] }), message("snap")]) {
    const { outbox, sent } = fixture();
    outbox.received(received);
    outbox.respond(acknowledgement);
    outbox.respond(acknowledgement);
    assert.equal(sent.length, 1);
  }
});

test("an append without entries is superseded only by the next append to that peer, at the same term and position", () => {
  const before = (...later: Message[]) => isSuperseded([message("heartbeat"), message("app"), ...later], 1);
  assert.equal(before(message("heartbeat", { term: 9 }), message("app", { to: 3n, term: 9 }), message("app")), true);

  assert.equal(before(), false);
  for (const other of [{ index: 6 }, { logTerm: 2 }, { term: 4 }])
    assert.equal(before(message("app", other), message("app")), false);
  assert.equal(isSuperseded([message("app", { entries: [emptyEntry] }), message("app")], 0), false);
  assert.equal(isSuperseded([message("heartbeat"), message("heartbeat")], 0), false);
});

test("an acknowledgement is superseded only by one of the same term that is at least as high", () => {
  const before = (fields: Partial<Message>) => isSuperseded([acknowledgement, message("appResp", fields)], 0);

  assert.deepEqual([{}, { index: 6 }].map(before), [true, true]);
  assert.deepEqual([{ index: 4 }, { term: 4 }, { reject: true }].map(before), [false, false, false]);
  assert.equal(isSuperseded([message("appResp", { reject: true }), acknowledgement], 0), false);
});
