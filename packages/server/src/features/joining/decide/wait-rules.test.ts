import assert from "node:assert/strict";
import { test } from "node:test";
import { validated } from "../../../lib/json-schema.ts";
import { type DataCopy, dataCopySchema, encodeCopy } from "../copies/data-copy.ts";
import { parseLogSummary } from "../copies/log-summary.ts";
import { type PeerStatus, type StatusResponse, statusOf } from "../peers/protocol.ts";
import { decide } from "./decide.ts";
import { returnedWait, revertedWait, type WaitCode, type WaitRecord, waitCauses } from "./wait-causes.ts";
import type { WaitEvidence } from "./wait-rules.ts";

const urlOf = (id: string) => `http://m${id}:2380`;
const listed = (id: string, isVoter = true) => ({ id, name: `m${id}`, peerUrls: [urlOf(id)], isVoter });
const three = ["1", "2", "3"].map((id) => listed(id));

/** Returns a copy. `log` lists `term:index` of its end, its commit and its term starts. */
function copy(memberId: string, log: string, more: Partial<DataCopy> = {}): DataCopy {
  const summary = parseLogSummary(log)!;
  const base = {
    clusterId: "c",
    generation: "",
    term: summary.end.term,
    revision: summary.commit.index,
    lastWriteMs: 0,
  };
  return { ...base, memberId, log: summary, samples: [], members: three, isChosen: false, ...more };
}

function peer(data: DataCopy, more: Partial<PeerStatus> = {}): StatusResponse {
  const status = statusOf({ state: "member", clusterId: "c", self: listed(data.memberId), copy: data, ...more });
  return { url: urlOf(data.memberId), hasResponded: true, status };
}

const second = peer(copy("2", "2:20,2:20,2:5"));
const third = peer(copy("3", "3:30,3:29,3:21,2:5", { term: 7 }));
const leader = { ...third, status: { ...third.status!, isLeader: true } };

function decisionOf(more: Partial<WaitEvidence>) {
  const self = { name: "m1", peerUrls: [urlOf("1")], hasJoinToken: false };
  const base = { waitRecord: revertedWait("old"), self, own: copy("1", "2:10,2:10,2:5"), backup: undefined };
  return decide("waiting", { ...base, responses: [second, third], listed: [], witnessTerm: 0, ...more });
}

function waitOf(more: Partial<WaitEvidence>) {
  const decision = decisionOf(more);
  assert.ok(decision.kind === "wait", decision.reason);
  return decision;
}

test("a reverted member goes on above every known term, and behind the longest log, once all voters have responded", () => {
  const decision = decisionOf({});
  assert.ok(decision.kind === "serve");
  assert.deepEqual(decision.resumption, { term: 8, end: { term: 3, index: 30 } });
});

test("a member that goes on raises the revision above all copies, unless a leader has its history", () => {
  const chosen = (code: WaitCode): WaitRecord => ({ code, reason: "", loses: "", decision: "keepData" });

  for (const [evidence, bump] of [
    [{}, { knownRevision: 29, hasRival: false, hasWaitedForRival: false }],
    [{ responses: [second, leader] }, undefined],
    [
      { waitRecord: chosen("reverted"), backup: { index: 90, revision: 80, timeMs: 0 } },
      { knownRevision: 80, hasRival: false, hasWaitedForRival: false },
    ],
    [
      { waitRecord: chosen("generation"), responses: [] },
      { knownRevision: 0, hasRival: true, hasWaitedForRival: true },
    ],
    [{ waitRecord: chosen("replaced") }, undefined],
  ] as const) {
    const decision = decisionOf(evidence);
    assert.deepEqual(decision.kind === "serve" && decision.bump, bump);
  }
});

/** Returns a backup that ends behind the members' logs, and has been restored at their addresses since. */
function succeeded({ differs }: { readonly differs: boolean }): WaitEvidence["backup"] {
  const successor = { timeline: "d/1", index: 3, revision: 900, timeMs: 2, differs, isSameCluster: false };
  return { index: 10, revision: 10, timeMs: 1, highestRevision: 900, successor };
}

test("a member takes the default back from a successor without other writes, and goes on above its revision", () => {
  const decision = decisionOf({ backup: succeeded({ differs: false }) });

  assert.ok(decision.kind === "serve");
  assert.deepEqual([decision.takesDefault, decision.bump?.knownRevision], [true, 900]);
});

test("only an operator gives up the writes of a successor, which are the first choice", () => {
  const backup = succeeded({ differs: true });
  const { choices, histories } = waitOf({ backup });
  assert.deepEqual([choices[0]?.keep, histories.at(-1)?.revision], ["backup", 900]);
  assert.equal(waitOf({ backup, own: { ...copy("1", "2:10,2:10"), revision: 1000 } }).histories.at(-1)?.revision, 900);

  const decision = decisionOf({ backup, waitRecord: { ...revertedWait("old"), decision: "keepData" } });
  assert.equal(decision.kind === "serve" && decision.takesDefault, true);
});

test("a member that has found a successor needs the backup to go on, and raises the revision of a leader below it", () => {
  const waitRecord = returnedWait({ timeline: "d/1", revision: 900 });
  assert.match(waitOf({ waitRecord }).reason, /once it can read the backup/);

  const decision = decisionOf({ waitRecord, responses: [second, leader] });
  assert.equal(decision.kind === "serve" && decision.bump?.knownRevision, 900);
});

const withMembers = (members: DataCopy["members"]) => peer({ ...third.status!.copy!, members });
const doubts: [string, Partial<WaitEvidence>, RegExp][] = [
  ["a voter is silent", { responses: [leader] }, /compare its data with m2$/],
  ["a voter runs an earlier release", { responses: [peer(second.status!.copy!, { copy: undefined }), third] }, /m2$/],
  ["a voter that it does not know is silent", { responses: [second, withMembers([...three, listed("4")])] }, /m4$/],
  ["it has committed what a later term replaced", { own: copy("1", "2:25,2:25,2:5") }, /different timelines/],
  ["the longest log lacks a committed entry", { own: copy("1", "4:11,2:10,2:5") }, /different timelines/],
  ["a peer was recovered", { responses: [second, peer(copy("3", "2:20,2:20", { generation: "g" }))] }, /different/],
  ["it was removed", { responses: [second, withMembers(three.slice(1))] }, /no longer lists/],
  [
    "it has moved",
    { self: { name: "m1", peerUrls: ["http://new:2380"], hasJoinToken: false } },
    /not at its member's address/,
  ],
  ["it would elect itself", { own: copy("1", "2:10,2:10,2:5", { members: [listed("1")] }) }, /has grown/],
  ["a learner is ahead", { responses: [second, withMembers([...three.slice(0, 2), listed("3", false)])] }, /learner/],
  ["the backup is ahead", { backup: { index: 31, revision: 31, timeMs: 1 } }, /backup has later/],
  ["its successor has other writes", { backup: succeeded({ differs: true }) }, /backup has later/],
  ["its data is unreadable", { own: undefined }, /cannot be read/],
];

for (const [when, evidence, reason] of doubts)
  test(`a reverted member waits if ${when}`, () => assert.match(waitOf(evidence).reason, reason));

test("a reverted member that has seen its original running waits as a copy from then on", () => {
  const { waitRecord } = waitOf({ responses: [second, third, peer(copy("1", "2:10,2:10"))] });
  assert.equal(waitOf({ waitRecord }).waitRecord.code, "copy");
});

test("no other cause ends by itself while nothing shows that the other history is gone", () => {
  for (const code of Object.keys(waitCauses) as WaitCode[]) {
    if (code !== "reverted") waitOf({ waitRecord: { code, reason: "", loses: "writes", mayKeepData: true } });
  }
});

test("joining is suggested and carried out only with a leader, and loses nothing only if that has the same history", () => {
  const waitRecord: WaitRecord = { ...revertedWait("old"), decision: "rejoin" };
  assert.equal(waitOf({ responses: [third] }).suggested, undefined);
  assert.match(waitOf({ waitRecord }).reason, /once --join leads to a leader/);
  assert.equal(decisionOf({ waitRecord, listed: [leader] }).kind, "join");

  const lossWith = (response: StatusResponse) =>
    waitOf({ responses: [response], listed: [response] }).choices[0]!.loses;
  assert.equal(lossWith(leader), "");
  assert.notEqual(lossWith(peer(copy("3", "3:9,3:9,3:9"), { isLeader: true })), "");
});

test("a member resumes above a term that it may have won with the witness alone", () => {
  const decision = decisionOf({ witnessTerm: 11 });
  assert.equal(decision.kind === "serve" && decision.resumption?.term, 12);
});

test("without --join, a member joins the leader among its peers, unless it is a copy or lacks the join token", () => {
  const chosen = { waitRecord: { ...revertedWait("old"), decision: "rejoin" }, listed: undefined } as const;
  const decision = decisionOf({ ...chosen, responses: [leader] });
  assert.deepEqual(decision.kind === "join" && decision.urls, ["3", "1", "2"].map(urlOf));

  const self = { name: "m1", peerUrls: ["http://new:2380"], hasJoinToken: false };
  assert.match(waitOf({ ...chosen, responses: [leader], self }).reason, /restarted with --join/);
  const guarded = { ...leader, status: { ...leader.status, needsJoinToken: true } };
  assert.match(waitOf({ ...chosen, responses: [guarded] }).reason, /--join-token-file/);
});

test("keeping the data restarts a majority, and recovers a minority", () => {
  const waitRecord: WaitRecord = { code: "fenced", reason: "", loses: "writes", mayKeepData: true };
  const keeping = (responses: StatusResponse[]) =>
    waitOf({ waitRecord, responses }).choices.find(({ keep }) => keep === "this")!;

  assert.equal(keeping([second]).isAlone, false);
  assert.equal(keeping([]).isAlone, true);
  const diverged = waitOf({ waitRecord: { ...waitRecord, code: "diverged" } });
  assert.match(diverged.choices.find(({ keep }) => keep === "this")!.condition, /it has more/);
  assert.match(keeping([peer(copy("3", "3:9,3:9", { generation: "g" }), { isLeader: true })]).condition, /m3.*stopped/);

  const recovered = copy("3", "3:9,3:9", { generation: "a.5.2.5.unknown.3.1" });
  assert.match(keeping([second, peer(recovered, { state: "member" })]).condition, /m3.*stopped/);
  assert.equal(keeping([second, peer(recovered, { state: "waiting" })]).condition, "");
});

test("a copy survives its JSON form, and a malformed one is ignored", () => {
  const data = copy("1", "3:30,3:29,3:21", { samples: [{ term: 3, index: 21, mark: "empty", isFirst: true }] });
  assert.deepEqual(validated(dataCopySchema, JSON.parse(JSON.stringify(encodeCopy(data)))), data);

  for (const wrong of [{ log: "x" }, { term: -1 }, { members: [null] }, { memberId: 1 }])
    assert.equal(validated(dataCopySchema, { ...encodeCopy(data), ...wrong }), undefined);
});
