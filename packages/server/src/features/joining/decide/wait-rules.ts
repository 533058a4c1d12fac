/**
 * The rules for a wait record: serve, join as a new member, or wait for a choice (ADR 0036). `doctor`
 * and `etcdutl recover` print the result, so advice and behaviour cannot differ.
 *
 * Invariants:
 * - Without an operator's decision, a member serves only if no copy that may have other writes is left.
 * - A member that may have lost votes or entries serves only with a `Resumption`.
 * - The data of a member that its cluster still lists is set aside only if there is a leader to join.
 */

import { assert } from "../../../lib/assert.ts";
import type { Resumption } from "../../../member/index.ts";
import { hasMoved, parseLineage } from "../../../state/membership/index.ts";
import { type BackupEnd, type BumpRequest, isBackupAhead } from "../../recovery/index.ts";
import { areCompatible, type DataCopy, holdersOf } from "../copies/data-copy.ts";
import { findConflict, isBehind } from "../copies/log-summary.ts";
import type { StatusResponse } from "../peers/protocol.ts";
import { missedRecovery } from "../peers/rival-cluster.ts";
import { copiesIn, firstUrlsOf, isLeader } from "../peers/survey.ts";
import { type Choice, type Comparison, type History, type Keep, mergeHistories } from "./choices.ts";
import { causeOf, copyWait, type WaitRecord } from "./wait-causes.ts";

/** All that a waiting server knows. */
export interface WaitEvidence {
  readonly waitRecord: WaitRecord;
  readonly self: { readonly name: string; readonly peerUrls: readonly string[]; readonly hasJoinToken: boolean };
  /** The data in the directory; undefined if it cannot be read. */
  readonly own: DataCopy | undefined;
  /** The responses of all other servers that may have a copy. */
  readonly responses: readonly StatusResponse[];
  /** Those among them that `--join` has led to; undefined without that flag. */
  readonly listed: readonly StatusResponse[] | undefined;
  /** The term in the witness's record, which the member may have won alone; 0 if that is unknown. */
  readonly witnessTerm: number;
  /** The end of the backup; undefined if there is none, or it cannot be read. */
  readonly backup: Omit<BackupEnd, "othersEndMs"> | undefined;
}

/** The server must go on waiting. `suggested` is the choice to advise, if one is evident. */
export interface Wait extends Comparison {
  readonly kind: "wait";
  /** The wait record to store. It is a new one if the evidence has shown a worse cause. */
  readonly waitRecord: WaitRecord;
  readonly reason: string;
  readonly suggested: Keep | undefined;
}

/** The next step of a server with a wait record. */
export type WaitDecision =
  | {
      readonly kind: "serve";
      readonly reason: string;
      readonly resumption?: Resumption | undefined;
      readonly bump: BumpRequest | undefined;
      /** Whether the member's timeline takes the default back from its successor. */
      readonly takesDefault?: boolean;
    }
  | { readonly kind: "join"; readonly reason: string; readonly urls: readonly string[] }
  | Wait;

/** Serves if an operator has chosen this data. */
export function checkKeepData(evidence: WaitEvidence): WaitDecision | undefined {
  const { waitRecord, own, backup } = evidence;
  if (waitRecord.decision !== "keepData") return undefined;

  return {
    kind: "serve",
    reason: "an operator has chosen this data",
    resumption: own && mayHaveForgotten(waitRecord) ? resumptionOf(own, evidence) : undefined,
    bump: bumpOf(evidence),
    takesDefault: backup?.successor !== undefined,
  };
}

/** Joins if an operator has chosen the cluster's data, as soon as that can succeed. */
export function checkRejoin(evidence: WaitEvidence): WaitDecision | undefined {
  const { waitRecord, listed } = evidence;
  if (waitRecord.decision !== "rejoin") return undefined;
  if (rejoinsAtOnce(waitRecord, listed !== undefined)) return { kind: "join", reason: waitRecord.reason, urls: [] };

  const condition = joinCondition(evidence);
  if (condition !== "") return wait(evidence, `it joins as a new member once ${condition}`);

  const leader = leaderToJoin(evidence);
  const others = firstUrlsOf(leader?.status?.copy?.members);
  const urls = [...new Set([...(leader ? [leader.url] : []), ...others])];
  return { kind: "join", reason: "an operator has chosen the cluster's data", urls };
}

/** Lets a reverted member resume once it has compared its data with that of all voters. */
export function checkComparison(evidence: WaitEvidence): WaitDecision | undefined {
  const { waitRecord, own } = evidence;
  if (own === undefined || causeOf(waitRecord.code).endsBy !== "comparison") return undefined;

  // Remember a running original, or this copy would take its place as soon as it reboots.
  if (!isSeparate(own, evidence) && isOriginalRunning(own, evidence.responses))
    return wait({ ...evidence, waitRecord: copyWait(`another process runs member ${own.memberId}`) });

  const doubt = doubtAboutResuming(own, evidence);
  if (doubt !== undefined) return wait(evidence, doubt);
  return {
    kind: "serve",
    reason: "the voters are on one timeline",
    resumption: resumptionOf(own, evidence),
    bump: bumpOf(evidence),
    takesDefault: evidence.backup?.successor?.differs === false,
  };
}

/** Serves if the history that caused the wait no longer exists, and otherwise waits for a choice. */
export function awaitChoice(evidence: WaitEvidence): WaitDecision {
  const { waitRecord, own } = evidence;
  if (own === undefined) return wait(evidence, waitRecord.code === "removed" ? undefined : "its data cannot be read");

  const isOver = causeOf(waitRecord.code).endsBy === "otherHistoryGone" && isOtherHistoryGone(own, evidence);
  if (!isOver) return wait(evidence);

  // The cluster of a plain `snapshot restore` keeps its revision, as in etcd.
  const bump = waitRecord.code === "second-cluster" ? undefined : bumpOf(evidence);
  return { kind: "serve", reason: "no member has the other timeline any more", bump };
}

/** Returns whether a member joins again without any evidence: it was removed, and may return through `--join`. */
export function rejoinsAtOnce({ code, decision }: WaitRecord, hasJoin: boolean): boolean {
  return decision === "rejoin" && code === "removed" && hasJoin;
}

/** Returns the URLs of all members that have had the history which caused the wait record, with those that show now. */
export function rivalUrlsIn({ waitRecord, self, own, responses }: WaitEvidence): string[] {
  const rivals = copiesIn(responses).filter((copy) => own !== undefined && isRival(copy, own, waitRecord));
  const urls = rivals.flatMap(({ members }) => firstUrlsOf(members));
  return [...new Set([...(waitRecord.rivalUrls ?? []), ...urls])].filter((url) => !self.peerUrls.includes(url));
}

/** Returns whether a later run of the same member may have voted, or acknowledged entries. */
function mayHaveForgotten({ code }: WaitRecord): boolean {
  return code === "reverted" || code === "reverted-holder" || code === "copy" || code === "replaced";
}

/**
 * Returns why a reverted member may not go on by itself; undefined if every write that still exists is within reach.
 */
function doubtAboutResuming(own: DataCopy, evidence: WaitEvidence): string | undefined {
  const { waitRecord, self, backup } = evidence;
  const isAlone = isSeparate(own, evidence);
  const responses = isAlone ? [] : evidence.responses.filter(({ status }) => status?.copy?.clusterId === own.clusterId);
  const others = copiesIn(responses);
  const { longest, voters, absent } = holdersOf(own, others);
  const copies = [own, ...others];

  const lacksCommit = ({ log }: DataCopy) => findConflict(log, longest.log.end) !== undefined;
  if (copies.some((one) => lacksCommit(one) || copies.some((other) => !areCompatible(one, other))))
    return "the members are on different timelines";

  // The longest copy has the current member list.
  const recorded = recordedUrls(own, longest);
  if (recorded.length === 0) return "its cluster no longer lists this member";
  if (!isAlone && hasMoved(recorded, self.peerUrls)) return "it is not at its member's address";
  if (longest !== own && holdersOf(own, []).voters.length < 2) return "its cluster has grown since";
  if (others.some(({ isChosen }) => isChosen)) return undefined;

  if (absent.length > 0)
    return (
      "it goes on by itself once it can compare its data " +
      `with ${absent.map((one) => one.name || one.id).join(", ")}`
    );
  if (responses.some(isLeader)) return undefined;

  const isVoter = ({ memberId }: DataCopy) => voters.some(({ id }) => id === memberId);
  if (!copies.some((one) => isVoter(one) && !isBehind(one.log.end, longest.log.end)))
    return "only a learner has the last writes";
  if (backup === undefined && waitRecord.successorRevision !== undefined)
    return "it goes on by itself once it can read the backup, unless that has later writes";
  return isBackupAhead(backup, longest.log.end.index) ? "the backup has later writes" : undefined;
}

/** Returns the term and the log that make up for the votes and entries that a member may have lost. */
function resumptionOf(own: DataCopy, { responses, witnessTerm }: WaitEvidence): Resumption {
  const { copies, longest } = holdersOf(own, copiesIn(responses));

  const term = Math.max(witnessTerm, ...copies.map((copy) => copy.term)) + 1;
  assert(term > longest.log.end.term, "a member resumes in a term that no log has");
  return { term, end: longest === own ? { index: 0, term: 0 } : longest.log.end };
}

/**
 * Returns the request to raise the revision, unless a leader shows that the cluster has gone on with this history. A
 * leader that could not read the backup at its start may still be below the revision of a successor.
 */
function bumpOf({ waitRecord, own, responses, backup }: WaitEvidence): BumpRequest | undefined {
  const { code, successorRevision = 0 } = waitRecord;
  const hasGoneOn = (one: StatusResponse) =>
    isLeader(one) && sharesHistory(one, own) && (one.status?.copy?.revision ?? 0) >= successorRevision;
  if (code === "replaced" || responses.some(hasGoneOn)) return undefined;

  const revisions = [...copiesIn(responses), backup].map((copy) => copy?.revision ?? 0);
  const hasRival = !mayHaveForgotten(waitRecord);
  return {
    knownRevision: Math.max(...revisions, successorRevision, backup?.highestRevision ?? 0),
    hasRival,
    hasWaitedForRival: hasRival,
  };
}

/** Returns whether a responder has shown a copy of this history. */
function sharesHistory({ status }: StatusResponse, own: DataCopy | undefined): boolean {
  return own !== undefined && status?.copy !== undefined && areCompatible(own, status.copy);
}

/** Returns whether every member that had the other history has responded without it. Silence proves nothing. */
function isOtherHistoryGone(own: DataCopy, evidence: WaitEvidence): boolean {
  const { waitRecord, responses, backup } = evidence;
  const isFree = ({ status }: StatusResponse) => {
    if (status?.copy !== undefined) return !isRival(status.copy, own, waitRecord);
    return status?.state === "empty" || status?.state === "removed";
  };
  const isCleared = (url: string) => {
    const there = responses.filter((response) => response.url === url);
    return there.length > 0 && there.every(isFree);
  };

  // The writes of a recovered cluster outlive its members if it has uploaded them.
  if (waitRecord.rivalId === undefined && backup !== undefined)
    if (backup.laterTimeline !== undefined || backup.index > lastIndexOf(own, responses)) return false;

  const urls = rivalUrlsIn(evidence);
  return urls.length > 0 && urls.every(isCleared);
}

/** Returns whether a copy has the history that caused the wait record: that of another cluster, or of a recovery. */
function isRival(copy: DataCopy, own: DataCopy, waitRecord: WaitRecord): boolean {
  if (waitRecord.rivalId !== undefined) return copy.clusterId === waitRecord.rivalId;
  return copy.clusterId === own.clusterId && copy.generation !== own.generation;
}

function wait(evidence: WaitEvidence, detail?: string): Wait {
  const { waitRecord, responses } = evidence;
  const seesLeader = responses.some(isLeader) && !isElsewhere(evidence);
  const isEvident = leaderToJoin(evidence) !== undefined || seesLeader || waitRecord.code === "removed";

  // The first choice is the one to advise: joining a leader, or else whatever can succeed now and keeps the most.
  const rank = ({ keep, condition }: Choice) => {
    if (keep === "copy") return 2;
    return isEvident && keep === "cluster" ? -1 : Number(condition !== "");
  };
  const choices = choicesOf(evidence).sort((left, right) => rank(left) - rank(right));

  const reason = detail === undefined ? waitRecord.reason : `${waitRecord.reason}; ${detail}`;
  const suggested = isEvident ? "cluster" : undefined;
  return { kind: "wait", waitRecord, reason, suggested, choices, histories: historiesOf(evidence) };
}

function choicesOf(evidence: WaitEvidence): Choice[] {
  const { waitRecord, own, responses, backup } = evidence;
  const cluster: Choice = {
    keep: "cluster",
    loses: lossOfJoining(evidence),
    condition: joinCondition(evidence),
    isAlone: false,
  };
  if (own === undefined || causeOf(waitRecord.code).keptBy === "never") return [cluster];

  const choices: Choice[] = [keepingThis(own, evidence), cluster];
  const hasLeader = responses.some(isLeader);
  if (!hasLeader && isBackupAhead(backup, lastIndexOf(own, responses))) {
    const loses = "any write that the members have and the backup lacks";
    choices.unshift({ keep: "backup", loses, condition: "", isAlone: true });
  }
  if (isElsewhere(evidence)) choices.push({ keep: "copy", loses: "", condition: "", isAlone: true });
  return choices;
}

/** Describes what the member gives up if it joins. A leader with the same history has all of its committed writes. */
function lossOfJoining({ waitRecord, own, responses }: WaitEvidence): string {
  if (waitRecord.loses !== "" || waitRecord.code === "removed") return waitRecord.loses;

  const leaders = responses.filter(isLeader);
  return leaders.length > 0 && leaders.every((one) => sharesHistory(one, own))
    ? ""
    : "any write that only this member has";
}

/** Returns the choice of this member's own history. */
function keepingThis(own: DataCopy, { waitRecord, responses, backup }: WaitEvidence): Choice {
  const { keptBy } = causeOf(waitRecord.code);
  const { hasMajority } = holdersOf(own, copiesIn(responses));
  const restarts = waitRecord.mayKeepData === true && (keptBy === "restart" || (keptBy === "majority" && hasMajority));
  const lacking = restarts ? "the members on this timeline lack" : "this member lacks";
  const known = backup?.successor?.differs ? `, such as the backup's up to revision ${backup.successor.revision}` : "";
  const loses = `every write that ${lacking}${known}`;

  return { keep: "this", loses, condition: obstacleToKeeping(own, responses, restarts), isAlone: !restarts };
}

/** Returns what must change before this member can go on with its data; empty if nothing must. */
function obstacleToKeeping(own: DataCopy, responses: readonly StatusResponse[], restarts: boolean): string {
  // Beside a leader with another history, the member would only wait again. Beside any leader, a recovery is canceled.
  const leader = responses.find((one) => isLeader(one) && !(restarts && sharesHistory(one, own)));

  // Even without a leader, a member that has been through a later recovery would stop this one.
  const lineage = { clusterId: own.clusterId, generations: parseLineage(own.generation) ?? [] };
  const remover = restarts ? responses.find((one) => missedRecovery(one, lineage)) : undefined;
  const other = leader ?? remover;
  if (other !== undefined) return `the cluster at ${other.url} is stopped`;
  if (isOriginalRunning(own, responses)) return "the other process of this member is stopped for good";

  const isAhead = (one: StatusResponse) => sharesHistory(one, own) && (one.status?.copy?.revision ?? 0) > own.revision;
  const ahead = restarts ? undefined : responses.find(isAhead);
  return ahead === undefined ? "" : `the member at ${ahead.url} is stopped; it has more, so rather keep its data`;
}

/** A copy at another address always finds its original's leader, but is meant to join it only if `--join` says so. */
function leaderToJoin(evidence: WaitEvidence): StatusResponse | undefined {
  const responses = evidence.listed ?? (isElsewhere(evidence) ? [] : evidence.responses);
  return responses.find(isLeader);
}

/** Returns what must change before the member can join; empty if nothing must. */
function joinCondition(evidence: WaitEvidence): string {
  const { listed, self } = evidence;
  const leader = leaderToJoin(evidence)?.status;
  if (leader?.needsJoinToken === true && !self.hasJoinToken)
    return "all members have the same --join-token-file, or peer mTLS";
  if (leader !== undefined) return "";

  if (listed !== undefined) return "--join leads to a leader";
  return isElsewhere(evidence) ? "it is restarted with --join" : "the other members have a leader";
}

/** Groups the copies by their histories. The backup is listed if it has more than the members with this history. */
function historiesOf({ self, own, responses, backup }: WaitEvidence): History[] {
  if (own === undefined) return [];

  const placed = (copy: DataCopy, name: string, isServing: boolean) => ({ ...copy, hosts: [name], isServing });
  const groups = [[placed(own, self.name, false)]];
  for (const { status } of responses) {
    if (status?.copy === undefined) continue;
    const holder = placed(status.copy, status.self?.name ?? "", status.isLeader);
    const group = groups.find((one) => one.every((copy) => areCompatible(copy, holder)));
    if (group === undefined) groups.push([holder]);
    else group.push(holder);
  }

  const none: History = { hosts: [], revision: 0, isServing: false, lastWriteMs: 0 };
  const histories = groups.map((group) => group.reduce(mergeHistories, none));
  const end = backup?.successor?.differs === true ? backup.successor : backup;
  // A successor is never the member's own history, however high that one's revision is.
  if (end === undefined || histories.slice(Number(end !== backup)).some(({ revision }) => revision >= end.revision))
    return histories;
  return [...histories, { ...none, revision: end.revision, lastWriteMs: end.timeMs }];
}

/** Returns whether the server runs at another address than the member whose data it has. */
function isElsewhere({ own, self }: WaitEvidence): boolean {
  return own !== undefined && hasMoved(recordedUrls(own, own), self.peerUrls);
}

/** Returns whether the data is that of a single member at a new address, where it is a cluster of its own. */
function isSeparate(own: DataCopy, evidence: WaitEvidence): boolean {
  return own.members.length === 1 && isElsewhere(evidence);
}

function isOriginalRunning(own: DataCopy, responses: readonly StatusResponse[]): boolean {
  return responses.some(
    ({ status }) =>
      status?.state === "member" && status.clusterId === own.clusterId && status.self?.id === own.memberId,
  );
}

/** Returns the last index in the longest copy of the history that `own` has. */
function lastIndexOf(own: DataCopy, responses: readonly StatusResponse[]): number {
  return holdersOf(own, copiesIn(responses)).longest.log.end.index;
}

/** Returns the peer URLs that the member list of `listing` has for the member of `own`. */
function recordedUrls(own: DataCopy, listing: DataCopy): readonly string[] {
  return listing.members.find(({ id }) => id === own.memberId)?.peerUrls ?? [];
}
