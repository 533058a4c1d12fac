import assert from "node:assert/strict";
import { test } from "node:test";
import { raftLogOf } from "../../../member/testing/index.ts";
import { addressHash, formatId } from "../../../state/membership/index.ts";
import type { DataCopy } from "../copies/data-copy.ts";
import { parseLogSummary } from "../copies/log-summary.ts";
import { type PeerStatus, type StatusResponse, statusOf } from "../peers/protocol.ts";
import type { RestartEvidence } from "./data-rules.ts";
import { decide } from "./decide.ts";

const member = (id: string) => ({ id, name: `m${id}`, peerUrls: [`http://m${id}:2380`], isVoter: true });
const members = ["1", "2", "3"].map(member);
const moved = { ...member("1"), peerUrls: ["http://new:2380"] };
const join = { urls: ["http://m2:2380"], bootstrapExpect: 0 };
const elsewhere = { urls: ["http://clone:2380"], bootstrapExpect: 0 };

function peer(id: string, fields: Partial<PeerStatus> = {}): StatusResponse {
  const status = statusOf({ state: "member", clusterId: "c", self: member(id), ...fields });
  return { url: `http://m${id}:2380`, hasResponded: true, status };
}

function copy(memberId: string, index: number): DataCopy {
  const log = parseLogSummary(`1:${index},1:${index}`)!;
  const rest = { generation: "", term: 1, revision: index, lastWriteMs: 0, samples: [], isChosen: false };
  return { ...rest, memberId, clusterId: "c", log, members };
}

/** Returns a backup to which member `id` has uploaded entry 20. */
function backupBy(id: string, ...responses: StatusResponse[]): RestartEvidence["backup"] {
  const address = formatId(addressHash(member(id).peerUrls));
  const upload = { index: 20, address, uploader: "" };
  return { upload, successor: undefined, ownUploader: "", own: copy("1", 10), responses };
}

/** Returns a backup that was restored at the members' addresses. */
function restoredSince(...responses: StatusResponse[]): RestartEvidence["backup"] {
  const successor = { timeline: "d/1", index: 3, revision: 900, timeMs: 2, differs: true, isSameCluster: false };
  return { upload: undefined, successor, ownUploader: "", own: copy("1", 10), responses };
}

const ordinary: RestartEvidence = {
  self: member("1"),
  clusterId: "c",
  members,
  history: { raftLog: raftLogOf([]), appliedIndex: 10, membership: { generations: [] } },
  overruledIds: [],
  isInterrupted: false,
  join: undefined,
  acceptsShortLog: false,
  listed: [],
  known: [],
  former: [],
  atRecorded: [],
  superseded: undefined,
  backup: undefined,
  wasUnlisted: false,
};
const short = { ...ordinary.history, appliedIndex: 11 };
const removed = { isRequesterRemoved: true };
const behind = peer("2", { copy: copy("2", 10) });

const cases: [situation: string, evidence: Partial<RestartEvidence>, outcome: string][] = [
  ["no peer responds", { join }, "serve"],
  ["its first start was interrupted", { isInterrupted: true }, "join"],
  ["a peer recovers", { join, listed: [peer("2", { state: "recovering" })] }, "peerRecovers"],
  ["a recovery has removed it", { join, listed: [peer("2", removed)] }, "join"],
  ["an operator has removed it", { join, known: [peer("2", { ...removed, removalCause: "operator" })] }, "removed"],
  ["it was removed, and has no --join", { known: [peer("2", removed)] }, "serve"],
  ["another cluster reports its removal", { join, listed: [peer("2", { ...removed, clusterId: "d" })] }, "serve"],
  ["it has moved, and its original runs", { self: moved, known: [peer("1")] }, "copy"],
  ["a copy of it runs elsewhere", { known: [peer("2", { self: moved })] }, "serve"],
  ["its WAL ends before its store", { history: short }, "reverted"],
  ["it has resumed with such a WAL", { history: short, acceptsShortLog: true }, "serve"],
  ["it is a copy with such a WAL", { history: short, self: moved, known: [peer("1")] }, "copy"],
  [
    "it has moved, and --join omits its running peers",
    { self: moved, join: elsewhere, known: [peer("2")] },
    "unlisted",
  ],
  ["those peers have stopped since", { self: moved, join: elsewhere, wasUnlisted: true }, "unlisted"],
  ["its whole cluster has moved", { self: moved, join: elsewhere }, "serve"],
  [
    "a former peer leads another cluster",
    { former: [peer("2", { clusterId: "d", isLeader: true })] },
    "second-cluster",
  ],
  ["a former peer runs without a quorum", { former: [peer("2", { clusterId: "d" })] }, "serve"],
  ["an old witness is fenced", { superseded: { code: "fenced", reason: "", loses: "" } }, "fenced"],
  ["a majority lacks an uploaded entry", { backup: backupBy("2", behind) }, "reverted"],
  ["only it is known to lack that entry", { backup: backupBy("2") }, "serve"],
  ["a peer has that entry", { backup: backupBy("2", behind, peer("3", { copy: copy("3", 20) })) }, "serve"],
  ["a clone has uploaded that entry", { backup: backupBy("9", behind) }, "serve"],
  ["it is the first to return after a start without the volumes", { backup: restoredSince() }, "reverted"],
  ["its cluster has gone on since that start", { backup: restoredSince(peer("2", { isLeader: true })) }, "serve"],
];

for (const [situation, evidence, outcome] of cases) {
  test(`a member with data, if ${situation}: ${outcome}`, () => {
    const decision = decide("data", { ...ordinary, ...evidence });

    assert.equal(decision.kind === "wait" ? decision.waitRecord.code : decision.kind, outcome);
  });
}
