/**
 * The rules for a data directory without a wait record. A peer, a witness or a backup that does not respond shows
 * nothing, because a restart must not depend on them.
 */

import { judgeRemoval, type OwnHistory } from "../../../member/index.ts";
import { addressHash, formatId, hasMoved, sharesAddress } from "../../../state/membership/index.ts";
import type { LastUpload, Successor } from "../../recovery/index.ts";
import { type DataCopy, holdersOf } from "../copies/data-copy.ts";
import type { JoinConfig } from "../files/join-intent.ts";
import { reportedCause } from "../guards/after-removal.ts";
import { findCopy, type Participant, type StatusResponse } from "../peers/protocol.ts";
import { otherClusterAt } from "../peers/rival-cluster.ts";
import { copiesIn, isLeader, peerUrlsOf } from "../peers/survey.ts";
import {
  copyWait,
  leftBehindWait,
  removalWait,
  returnedWait,
  revertedWait,
  rivalWait,
  type WaitRecord,
} from "./wait-causes.ts";

/** The facts in a data directory that the decision needs. */
export interface DirectoryFacts {
  /** The member, with its advertised URLs. */
  readonly self: Participant;
  readonly clusterId: string;
  /** The member list; empty if the store cannot be read yet. */
  readonly members: readonly Participant[];
  readonly history: OwnHistory;
  /** The members whose quorum recoveries an operator has overruled on this directory. */
  readonly overruledIds: readonly bigint[];
  /** Whether the log is empty, and nothing records the cluster that it was made for. */
  readonly isInterrupted: boolean;
}

/** The evidence that the backup has gone on without the member's data, and the copies that it is compared with. */
export interface LaterBackup {
  /** The last upload to the member's timeline, if that goes beyond its log. */
  readonly upload: LastUpload | undefined;
  /** Undefined without `--bootstrap-from-backup`, because only an operator can then have restored the backup. */
  readonly successor: Successor | undefined;
  /** This server as a heartbeat would describe it. */
  readonly ownUploader: string | undefined;
  readonly own: DataCopy;
  readonly responses: readonly StatusResponse[];
}

/** All that a starting server knows. */
export interface RestartEvidence extends DirectoryFacts {
  readonly join: JoinConfig | undefined;
  /** Whether the member may go on from a store that is ahead of its log, after a comparison or an operator's choice. */
  readonly acceptsShortLog: boolean;
  /** The responses at the URLs of `--join`, and at those in the member list. */
  readonly listed: readonly StatusResponse[];
  readonly known: readonly StatusResponse[];
  /** The responses of the members that a restore in place has left behind, with their copies. */
  readonly former: readonly StatusResponse[];
  /** The responses at the URLs that the peers have for this member. */
  readonly atRecorded: readonly StatusResponse[];
  /** The wait record that an old witness or a second cluster calls for. */
  readonly superseded: WaitRecord | undefined;
  readonly backup: LaterBackup | undefined;
  /** Whether the last decision was `unlisted`. */
  readonly wasUnlisted: boolean;
}

/**
 * The next step of a start. `join` sets the data aside, and `wait` stores a wait record. After the other two, the
 * server gathers the evidence again: `peerRecovers` ends by itself, and `unlisted` needs other flags.
 */
export type RestartDecision =
  | { readonly kind: "serve" | "peerRecovers" }
  | { readonly kind: "join" | "unlisted"; readonly reason: string }
  | { readonly kind: "wait"; readonly waitRecord: WaitRecord };

/** Returns whether a member that has peers starts at a new address. */
export function hasLeftPeers(facts: DirectoryFacts): boolean {
  return facts.members.length > 1 && isMoved(facts);
}

/** Sets an empty WAL aside if nothing records the cluster that it was made for. */
export function checkFirstStart({ isInterrupted, self }: RestartEvidence): RestartDecision | undefined {
  return isInterrupted ? { kind: "join", reason: `the first start of member ${self.id} was interrupted` } : undefined;
}

/** Only with `--join`: any other member learns of its removal while it runs, and exits as in etcd. */
export function checkRemoval(evidence: RestartEvidence): RestartDecision | undefined {
  const { join, listed, known, history, overruledIds, self } = evidence;
  const responses = [...listed, ...known];
  if (join === undefined) return undefined;
  if (responses.some(({ status }) => status?.state === "recovering")) return { kind: "peerRecovers" };

  const own = inCluster(evidence, responses);
  const removers = own.filter(({ status }) => status?.isRequesterRemoved);
  const verdicts = removers.map(({ status }) => judgeRemoval(history, status?.generation, overruledIds));
  for (const verdict of verdicts) if (verdict.action === "wait") return wait(leftBehindWait(verdict.reason));

  const remover = removers.find((_, at) => verdicts[at]?.action === "leave");
  if (remover === undefined) return undefined;

  const cause = reportedCause(own);
  if (cause !== undefined) return wait(removalWait(cause, join));
  return { kind: "join", reason: `${remover.url} reports that member ${self.id} was removed` };
}

/** Looks only at the member's former addresses, because a copy that runs anywhere else must not stop the original. */
export function checkCopy(evidence: RestartEvidence): RestartDecision | undefined {
  const { self, known, atRecorded } = evidence;
  const responses = [...atRecorded, ...(hasLeftPeers(evidence) ? inCluster(evidence, known) : [])];

  const original = findCopy(responses, self);
  return original && wait(copyWait(`member ${self.id} is running at ${original.url}`));
}

/** Finds files that were copied while the member ran, the WAL before the store. */
export function checkShortLog({ history, acceptsShortLog }: RestartEvidence): RestartDecision | undefined {
  const { appliedIndex, raftLog } = history;
  if (acceptsShortLog || appliedIndex <= raftLog.lastIndex()) return undefined;

  const evidence = `it ends at entry ${raftLog.lastIndex()}, and the store at ${appliedIndex}`;
  return wait(revertedWait(`the WAL is older than the other files (${evidence})`));
}

/**
 * A member of a cloned cluster whose original happens to be down has running peers, and `--join` leads to none of them.
 */
export function checkAddress(evidence: RestartEvidence): RestartDecision | undefined {
  const { self, members, join, listed, known, wasUnlisted } = evidence;
  const oldUrls = peerUrlsOf(members);
  const newUrls = join?.urls.filter((url) => !self.peerUrls.includes(url)) ?? [];
  if (!hasLeftPeers(evidence) || newUrls.length === 0 || sharesAddress(newUrls, oldUrls)) return undefined;

  const advertisedIn = (responses: readonly StatusResponse[]) =>
    inCluster(evidence, responses).flatMap(({ status }) => status?.self?.peerUrls ?? []);
  const oldPeers = advertisedIn(known);
  if ((oldPeers.length === 0 && !wasUnlisted) || sharesAddress(advertisedIn(listed), oldPeers)) return undefined;

  const reason =
    "this member has a new address, and --join leads to no running member of its cluster: " +
    `if it has moved, add ${oldUrls.join(",")} to --join; if it is a clone, delete its data directory, or stop it ` +
    "and make it a test cluster";
  return { kind: "unlisted", reason };
}

/**
 * Finds a history that was chosen on another member, before a restored one first serves. A single member counts before
 * it leads, and shows its copy before it asks. So of two that start together, at least one waits.
 */
export function checkFormerPeers({ former, clusterId }: RestartEvidence): RestartDecision | undefined {
  for (const response of former) {
    if (response.status?.state === "recovering") return { kind: "peerRecovers" };

    const rivalId = otherClusterAt(response, [clusterId]);
    if (rivalId !== undefined) return wait(rivalWait(rivalId, response.url));
  }
  return undefined;
}

/** Obeys an old witness, a restored peer, or a cluster beside which this member was restored alone. */
export function checkOtherHistory({ superseded }: RestartEvidence): RestartDecision | undefined {
  return superseded && wait(superseded);
}

/**
 * Finds data that the backup has gone on without. If the same cluster has gone on, this member may just be behind, and
 * only the one that would complete a majority can know. Its wait keeps the others from electing a leader.
 */
export function checkBackup(evidence: RestartEvidence): RestartDecision | undefined {
  const { backup, self, members } = evidence;
  if (backup === undefined) return undefined;
  const { own, responses, upload, successor, ownUploader } = backup;
  if (responses.some(isLeader)) return undefined;
  if (successor?.isSameCluster === false) return wait(returnedWait(successor));

  const { copies, hasMajority } = holdersOf(own, copiesIn(responses));
  if (!hasMajority || copies.some(({ isChosen }) => isChosen)) return undefined;
  if (successor !== undefined && !copies.some(({ timelines }) => timelines?.includes(successor.timeline)))
    return wait(returnedWait(successor));

  // An uploaded entry is committed, so every majority has it. The uploads of a clone say nothing about these disks.
  if (upload === undefined) return undefined;
  const isAt = ({ peerUrls }: Participant) => formatId(addressHash(peerUrls)) === upload.address;
  const isOwn = isAt(self) ? upload.uploader === ownUploader : !isMoved(evidence) && members.some(isAt);
  const index = isOwn ? upload.index : isMoved(evidence) ? 0 : (upload.movedAtIndex ?? 0);
  if (copies.some(({ log }) => log.end.index >= index)) return undefined;

  return wait(revertedWait(`this cluster has uploaded entry ${index}, which a majority of its voters lacks`));
}

function wait(waitRecord: WaitRecord): RestartDecision {
  return { kind: "wait", waitRecord };
}

function inCluster({ clusterId }: DirectoryFacts, responses: readonly StatusResponse[]): StatusResponse[] {
  return responses.filter(({ status }) => status?.clusterId === clusterId);
}

function isMoved({ self, members }: DirectoryFacts): boolean {
  return hasMoved(members.find(({ id }) => id === self.id)?.peerUrls ?? [], self.peerUrls);
}
