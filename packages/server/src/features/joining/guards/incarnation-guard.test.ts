import assert from "node:assert/strict";
import { test } from "node:test";
import { type Incarnation, isOutdated, parseIncarnation } from "../files/incarnation.ts";
import { jsonResponse, memberOf, type PeerStatus, participantOf, statusOf } from "../peers/protocol.ts";
import { IncarnationGuard } from "./incarnation-guard.ts";

const peer = memberOf({ id: "2", name: "peer", peerUrls: ["http://home:2380"] });
const run = (text: string) => parseIncarnation(text)!;

/** Returns a guard that knows the peer's incarnation `1,a`. Its status requests are served from `responses`, by URL. */
function guarded() {
  const stored: (Incarnation | undefined)[] = [];
  const responses = new Map<string, PeerStatus>();
  const verdicts: string[] = [];
  const guard = new IncarnationGuard({
    own: { ...run("1,f"), peerUrls: ["http://own:2380"] },
    known: new Map([["2", run("1,a")]]),
    members: () => [peer],
    client: { ask: async (url) => jsonResponse(responses.has(url) ? 200 : 503, responses.get(url) ?? {}) },
    isConnected: () => true,
    onKnown: (known) => void stored.push(known.get("2")),
    onRefused: (verdict) => void verdicts.push(verdict),
  });

  /** Repeats a peer request until the guard has decided, and returns the refusal, if any. */
  const call = async (incarnation: string, { host = "home", refused = "" } = {}) => {
    const headers = {
      "x-server-incarnation": incarnation,
      "x-server-incarnation-urls": `http://${host}:2380`,
      "x-server-refused-incarnations": refused,
    };
    for (let turn = 0; turn < 20 && guard.refusal(2n, headers)?.startsWith("checking"); turn++) await Promise.resolve();
    return guard.refusal(2n, headers);
  };
  const tick = (count: number) => {
    for (let i = 0; i < count; i++) guard.tick();
  };
  return { tick, guard, stored, verdicts, responses, call };
}

test("an incarnation is outdated if it is behind the known one or forks from it, but not if it is too far ahead to compare", () => {
  const known = run("2,b,a");
  const outdated = ["1,a", "2,b,a", "2,c,a", "3,c,b,a", "3,d,c,a", "99,e"].filter((text) =>
    isOutdated(run(text), known),
  );
  assert.deepEqual(outdated, ["1,a", "2,c,a", "3,d,c,a"]);
});

test("a peer without a valid incarnation is admitted, as Go etcd and earlier releases are", async () => {
  const { guard, call } = guarded();
  assert.equal(guard.refusal(2n, {}), undefined);
  assert.equal(await call("x,y"), undefined);
});

test("if the original member returns before its clone's address is committed, the original is admitted and the clone is refused", async () => {
  const { stored, call, tick } = guarded();
  assert.equal(await call("2,c,a", { host: "clone" }), undefined);
  tick(3);
  assert.equal(stored.length, 0);

  assert.equal(await call("2,b,a"), undefined);
  tick(3);
  assert.equal(stored[0]?.token, "b");
  assert.match((await call("2,c,a", { host: "clone" })) ?? "", /another process/);
});

test("an original member that was only partitioned is admitted once it responds, and a clone of its disk is then refused", async () => {
  const { call, responses } = guarded();
  assert.equal(await call("2,c,a", { host: "clone" }), undefined);
  assert.match((await call("1,a")) ?? "", /checking/, "a late request of an exited process proves nothing");
  assert.equal(await call("2,c,a", { host: "clone" }), undefined);

  responses.set("http://home:2380", statusOf({ state: "member", self: participantOf(peer), incarnation: "a" }));
  assert.equal(await call("1,a"), undefined);
  assert.match((await call("2,c,a", { host: "clone" })) ?? "", /another process/);
});

test("only an admitted peer can make this member wait", async () => {
  const { verdicts, call } = guarded();
  await call("1,c", { refused: "f=copy" });
  assert.equal(verdicts.length, 0);

  await call("1,a", { refused: "f=copy" });
  assert.equal(verdicts[0], "copy");
});

test("a peer may switch to another copy of its data directory after a brief run, but after a longer run the unused copy is refused", async () => {
  const { call, tick } = guarded();
  await call("2,c,a");
  tick(2);
  assert.equal(await call("2,b,a"), undefined);

  tick(3);
  assert.match((await call("3,d,c,a")) ?? "", /older than its last run/);
});
