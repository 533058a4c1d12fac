import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type PeerStatus, type StatusResponse, statusOf } from "../peers/protocol.ts";
import { decide } from "./decide.ts";
import { initialIdsIn, type StartView } from "./empty-rules.ts";

const participant = (id: string) => ({ id, name: id, peerUrls: [`http://${id}:2380`] });
const emptyIds = ["a", "b", "c"];

function response(id: string, fields: Partial<PeerStatus> = {}): StatusResponse {
  const status = statusOf({ state: "empty", self: participant(id), bootstrapExpect: 3, emptyIds, ...fields });
  return { url: `http://${id}:2380`, status, hasResponded: true };
}

const settings = { dataDir: "/data", walDir: "", url: "file:///backup", keyFile: "", isPod: false };
const alone = { settings, self: participant("a"), bootstrapExpect: 3, hasOldData: false, clusterName: "", callers: [] };

function kindOf(last: StatusResponse, view: Partial<StartView> = {}): string {
  const responses = [response("b"), last];
  return decide("empty", { ...alone, responses, ...view }).kind;
}

test("only the member with the lowest name bootstraps", () => {
  assert.equal(kindOf(response("c")), "bootstrap");
  assert.equal(kindOf(response("a"), { self: participant("c") }), "wait");
});

test("an empty peer that reports different emptyIds blocks the bootstrap, because it may be part of an earlier bootstrap", () => {
  assert.equal(kindOf(response("c", { emptyIds: [] })), "wait");
  assert.equal(kindOf(response("c", { emptyIds: ["b", "c", "f"] })), "wait");
});

test("the bootstrap is blocked by old data, and by a peer that is removed, runs an earlier release or has another --bootstrap-expect", () => {
  assert.equal(kindOf({ url: "http://c:2380", error: "HTTP 404", hasResponded: true }), "wait");
  assert.equal(kindOf(response("c", { state: "removed" })), "wait");
  assert.equal(kindOf(response("c"), { hasOldData: true }), "wait");
  assert.equal(kindOf(response("c", { bootstrapExpect: 0 })), "wait");
});

test("a member joins only if all peers report the same cluster ID, and takes a new member ID if its ID was used before", () => {
  const leader = { state: "member", clusterId: "1", isLeader: true } as const;
  assert.equal(kindOf(response("c", leader)), "join");
  assert.equal(kindOf(response("c", { ...leader, hasRequesterServed: true })), "newId");
  const responses = [response("b", { state: "member", clusterId: "2" }), response("c", leader)];
  assert.equal(kindOf(response("c"), { responses }), "wait");
});

test("members with different cluster names do not bootstrap together", () => {
  assert.equal(kindOf(response("c", { clusterName: "production" }), { clusterName: "staging" }), "wait");
  assert.equal(kindOf(response("c", { clusterName: "staging" }), { clusterName: "staging" }), "bootstrap");
});

test("an incoming request from a cluster member blocks the bootstrap, unless that member now reports that it is empty", () => {
  const calledBy = (id: string) => ({ callers: [{ ...participant(id), clusterId: "1" }] });
  assert.equal(kindOf(response("c"), { callers: undefined }), "wait");
  assert.equal(kindOf(response("c"), calledBy("d")), "called");
  assert.equal(kindOf(response("c"), calledBy("b")), "bootstrap");
});

test("the join request goes to the leader's own URL, and not through a load balancer", () => {
  const balanced = { ...response("c", { state: "member", clusterId: "1", isLeader: true }), url: "http://all:2380" };
  assert.deepEqual(decide("empty", { ...alone, responses: [balanced] }), { kind: "join", leaderUrl: "http://c:2380" });
});

test("a member that is to restore a backup does not let another one bootstrap without it", () => {
  const view = { ...alone, self: participant("c"), backup: { kind: "unread" } } as const;
  assert.ok(!("emptyIds" in decide("empty", { ...view, responses: [response("a"), response("b")] })));
});

test("a restore waits for a member that was added later to be empty, but not for it to agree", () => {
  const kindBeside = (state: PeerStatus["state"]) => {
    const responses = [response("b"), response("c"), response("d", { state, follows: ["a"], bootstrapExpect: 0 })];
    return decide("empty", { ...alone, responses, backup: { kind: "restorable" } }).kind;
  };
  assert.deepEqual([kindBeside("empty"), kindBeside("waiting")], ["restore", "wait"]);
});

/** An empty member: its `--bootstrap-expect`, the names in its `--join`, and what it finds in its backup. */
type Machine = readonly [expect: number, join: string, backup?: "empty" | "restorable" | undefined];

/** Runs rounds in which each member reports what `FirstStart` does, and returns those that create a cluster. */
function creatorsAmong(machines: Readonly<Record<string, Machine>>): string[] {
  const statuses = new Map<string, StatusResponse>();
  const creators = new Set<string>();

  for (let round = 0; round < 4; round++)
    for (const [name, [bootstrapExpect, join, kind = "restorable"]] of Object.entries(machines)) {
      const responses = [...join.replace(name, "")].map(
        (peer) => statuses.get(peer) ?? { url: `http://${peer}:2380`, error: "refused", hasResponded: false },
      );
      const view = { ...alone, self: participant(name), bootstrapExpect, responses, backup: { kind } };
      const decision = decide("empty", view);
      if (decision.kind === "restore" || decision.kind === "bootstrap") creators.add(`${name} ${decision.kind}`);

      const follows = initialIdsIn(responses);
      const reported = "emptyIds" in decision ? decision.emptyIds : statuses.get(name)?.status?.emptyIds;
      const backup = { kind: kind === "empty" ? kind : "used", error: undefined };
      statuses.set(name, response(name, { bootstrapExpect, follows, backup, emptyIds: reported ?? [] }));
    }
  return [...creators];
}

/** Returns members with these values of `--bootstrap-expect`, which all list each other. */
function listing(expects: Readonly<Record<string, number>>, backup?: Machine[2]): Record<string, Machine> {
  const join = Object.keys(expects).join("");
  return Object.fromEntries(Object.entries(expects).map(([name, expect]) => [name, [expect, join, backup]]));
}

const changedClusters = [
  [{ a: 3, b: 3, d: 0 }, "a"],
  [{ a: 0, b: 3, c: 3 }, "b"],
  [{ c: 3, d: 0, e: 0 }, "c"],
  [{ d: 0, e: 0, f: 0 }, "d"],
  [{ a: 5, b: 5, c: 5 }, "a"],
  [{ b: 0 }, "b"],
] as const;

test("one member restores the backup after members were replaced or removed", () => {
  for (const [expects, first] of changedClusters)
    assert.deepEqual(creatorsAmong(listing(expects)), [`${first} restore`]);
});

test("members that are fewer than expected, or only join, bootstrap no empty cluster", () => {
  for (const [expects] of changedClusters) assert.deepEqual(creatorsAmong(listing(expects, "empty")), []);
  assert.deepEqual(creatorsAmong(listing({ a: 2, b: 2, c: 0 }, "empty")), ["a bootstrap"]);
});

test("a restore goes ahead although some join lines lack an added member, or an added member lists a retired one", () => {
  assert.deepEqual(creatorsAmong({ a: [3, "abd"], b: [3, "ab"], d: [0, "abd"] }), ["a restore"]);
  assert.deepEqual(creatorsAmong({ a: [3, "abd"], b: [3, "abd"], d: [0, "abcd"] }), ["a restore"]);
});

test("whatever their flags, two members whose join lines share a member never both restore", () => {
  const machine = fc.tuple(
    fc.nat(3),
    fc.subarray([..."abcd"]).map((names) => names.join("")),
  );
  const property = fc.property(fc.record({ a: machine, b: machine, c: machine, d: machine }), (machines) => {
    const lists = creatorsAmong(machines).map(([name]) => new Set(name + machines[name as "a"][1]));
    const listed = lists.flatMap((list) => [...list]);
    assert.equal(new Set(listed).size, listed.length);
  });
  fc.assert(property, { numRuns: 3_000 });
});

test("fewer members than expected do not restore through a shared name, in a StatefulSet, or without any peer", () => {
  const peer = response("b", { follows: ["a"], emptyIds: ["a", "b"] });
  const view = { ...alone, responses: [peer], backup: { kind: "restorable" } } as const;

  assert.equal(decide("empty", view).kind, "restore");
  assert.equal(decide("empty", { ...view, responses: [{ ...peer, url: "http://all:2380" }] }).kind, "wait");
  assert.equal(decide("empty", { ...view, settings: { ...settings, isPod: true } }).kind, "wait");
  assert.equal(decide("empty", { ...view, responses: [] }).kind, "wait");
});

test("no restore begins with a peer of release 1.5, which reports no source, as the first member or a later one", () => {
  const backup = { kind: "restorable" } as const;
  const responses = [response("a", { emptyIds: ["a", "b"] })];
  const decision = decide("empty", { ...alone, self: participant("b"), responses, backup });
  assert.ok(decision.kind === "wait" && decision.emptyIds === undefined, "the peer must not count on this member");
  assert.match(decision.reason, /but a has no .*, on release 1\.6 or later$/);

  assert.equal(kindOf(response("c", { bootstrapExpect: 0 }), { backup }), "wait");
});

test("a restore needs every member that reports on its backup to have found the same end", () => {
  const end = { key: "7", text: "entry 7" };
  const kindWith = (backup: PeerStatus["backup"]) =>
    kindOf(response("c", { follows: ["a"], backup }), { backup: { kind: "restorable", end } });

  assert.equal(kindWith({ kind: "used", end }), "restore");
  assert.equal(kindWith({ kind: "used", end: { ...end, text: "index 7" } }), "restore", "the wording decides nothing");
  assert.equal(kindWith({ kind: "used" }), "restore", "release 1.6 reports no end");
  assert.equal(kindWith({ kind: "used", end: { key: "9", text: "entry 9" } }), "awaitBackup");
  assert.equal(kindWith({ kind: "empty", end: { key: "", text: "" } }), "awaitBackup");
  assert.equal(kindWith({ kind: "unknown" }), "wait");
});

test("an empty cluster needs every member that reports on its backup to have found it empty", () => {
  const kindWith = (backup: PeerStatus["backup"]) =>
    kindOf(response("c", { follows: ["a"], backup }), { backup: { kind: "empty" } });

  assert.equal(kindWith({ kind: "used", error: undefined }), "awaitBackup");
  assert.equal(kindWith({ kind: "unknown", error: "access denied" }), "awaitBackup");
  assert.equal(kindWith({ kind: "unknown", error: undefined }), "wait");
  assert.equal(kindWith({ kind: "empty", error: undefined }), "bootstrap");
  assert.equal(kindWith(undefined), "bootstrap");
  assert.deepEqual(creatorsAmong({ a: [1, "ab", "empty"], b: [0, "ab"] }), []);
});

function reasonOf(view: Partial<StartView>): string {
  const decision = decide("empty", { ...alone, responses: [response("b"), response("c")], ...view });
  return "reason" in decision ? decision.reason : "";
}

test("the advice for a damaged backup has every flag that an empty directory needs, or a pod's chart values", () => {
  const backup = { kind: "damaged", detail: "a split", point: { timeline: "1/2-3", "to-index": "7" } } as const;
  const commandWith = (more: object) =>
    reasonOf({ backup, settings: { ...settings, ...more } })
      .split(": ")
      .at(-1);

  assert.equal(
    commandWith({ walDir: "/my wal", keyFile: "/key" }),
    "etcdutl recover --data-dir /data --keep backup --wal-dir '/my wal' --name a --initial-advertise-peer-urls " +
      "http://a:2380 --backup-url file:///backup --backup-key-file /key --timeline 1/2-3 --to-index 7",
  );
  assert.equal(
    commandWith({ isPod: true }),
    "--reuse-values --set-string restore.url=file:///backup --set 'restore.extraArgs={--timeline=1/2-3,--to-index=7}'",
  );
});

test("a wait for an absent member names it, and proposes a shorter --join only if a backup replaces its data", () => {
  const responses = [response("b"), { url: "http://c:2380", error: "refused", hasResponded: false }];

  assert.equal(reasonOf({ responses }), "http://c:2380 cannot be asked: refused. Start each missing member");
  assert.match(reasonOf({ responses, backup: { kind: "unread" } }), /--join http:\/\/a:2380,http:\/\/b:2380$/);
});

test("the text of a failed restore is not searched for flags", () => {
  const backup = { kind: "damaged", detail: "a gap: pass --to-revision 7" } as const;
  assert.match(reasonOf({ backup, settings: { ...settings, isPod: true } }), /If the error proposes flags.*verify/);
});

test("a removed member does not prevent a restore, but a cluster without data", () => {
  const waiting = { code: "removed", reason: "", command: "etcdutl recover --keep cluster", loses: "" } as const;
  for (const removed of [response("d", { state: "removed" }), response("d", { state: "waiting", waiting })]) {
    const responses = [response("b", { follows: ["a"] }), response("c", { follows: ["a"] }), removed];
    assert.equal(kindOf(removed, { responses, backup: { kind: "restorable" } }), "restore");
    for (const backup of [undefined, { kind: "empty" } as const])
      assert.match(reasonOf({ responses, backup }), /d:2380 has the data of a removed one.*an empty data directory$/);
  }
});
