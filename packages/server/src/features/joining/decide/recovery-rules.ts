/**
 * The rules for a start that is asked to force a new cluster, by a recovery request or `--force-new-cluster` (ADR
 * 0033). A request takes effect only on the state for which it was made.
 */
import { formatId } from "../../../state/membership/index.ts";
import { type ForcedRecovery, othersOf, stateOf } from "../../recovery/index.ts";
import type { StatusResponse } from "../peers/protocol.ts";
import type { RecoveryPeer } from "../peers/recovery-peers.ts";
import { otherClusterAt } from "../peers/rival-cluster.ts";
import { isLeader, peerUrlsOf } from "../peers/survey.ts";

/** All that a member knows before it consults its witness and its backup. */
export interface RecoveryEvidence extends ForcedRecovery {
  /** Whether the last start in this directory had `--force-new-cluster` too. */
  readonly wasForced: boolean;
  /** The other members that run, and the status of all other servers. Absent until a rule has returned `survey`. */
  readonly peers?: { readonly running: readonly RecoveryPeer[]; readonly responses: readonly StatusResponse[] };
}

/** The next step of a recovery. `complete` finishes one that a crash has interrupted. `survey` takes seconds. */
export type RecoveryDecision =
  | { readonly kind: "begin" | "complete" | "survey" }
  | { readonly kind: "cancel"; readonly reason: string };

const cancel = (reason: string): RecoveryDecision => ({ kind: "cancel", reason });

/** Finds a recovery that was interrupted after its first write, and before any other member joined. */
export function checkInterrupted({ survivor, generationId }: RecoveryEvidence): RecoveryDecision | undefined {
  const { membership, commit } = survivor;
  const current = membership.generations.at(-1);
  const isInterrupted = current?.id === generationId && (commit <= current.index || membership.members.length === 1);
  return isInterrupted ? { kind: "complete" } : undefined;
}

/** Cancels a request that was made for another state, or a drill at the address of its original. */
export function checkRequest({ request, survivor, hasMoved }: RecoveryEvidence): RecoveryDecision | undefined {
  if (request?.isDrill === true && !hasMoved)
    return cancel("it has the peer URL of the original member: change --initial-advertise-peer-urls");

  const state = stateOf(survivor);
  const wanted = request?.state ?? state;
  return wanted === state ? undefined : cancel(`it was requested for ${wanted}, but this is ${state}`);
}

/**
 * Ignores `--force-new-cluster` if the previous start had that flag too. Applying it again would only remove the
 * members added since. It takes effect again only if none of those has ever served, which is how supervisors undo a
 * failed `member add`.
 */
export function checkFlag(evidence: RecoveryEvidence): RecoveryDecision | undefined {
  const { request, survivor, hasMoved, wasForced, waitRecord, peers } = evidence;
  if (request !== undefined) return undefined;
  if (hasMoved || !wasForced) return { kind: "begin" };

  const others = othersOf(survivor);
  const hasGrown = others.some(({ clientUrls }) => clientUrls.length > 0) || (peers?.running.length ?? 0) > 0;
  const mayHaveCommitted = others.length > 1 && !survivor.isInEveryMajority;
  if (hasGrown || mayHaveCommitted || survivor.witness !== undefined || waitRecord !== undefined)
    return cancel(
      "--force-new-cluster is left over from the last start: remove the flag; " +
        "to recover again, use etcdutl recover --keep this",
    );

  return { kind: peers === undefined ? "survey" : "begin" };
}

/** Cancels a requested recovery if a peer shows that it would split the cluster, or lose writes needlessly. */
export function checkPeers(evidence: RecoveryEvidence): RecoveryDecision {
  const { survivor, peers } = evidence;
  if (peers === undefined) return { kind: "survey" };

  const heededUrls = heedsMembers(evidence) ? peerUrlsOf(survivor.membership.members) : [];
  for (const response of peers.responses) {
    const { url, status } = response;
    const isOther = otherClusterAt(response, [formatId(survivor.clusterId)]) !== undefined;
    if (isLeader(response) && !isOther) return cancel(`${url} is a leader with a quorum`);
    if (isOther && heededUrls.includes(url))
      return cancel(`${url} leads another cluster: stop it, or join it with --keep cluster`);
    if (status?.state === "recovering") return cancel(`${url} is recovering too`);
  }

  const ahead = peers.running.find(({ hasMore }) => hasMore)?.member;
  if (ahead === undefined) return { kind: "begin" };
  return cancel(`member ${ahead.name} has writes that this one lacks: recover from it, or use --accept-data-loss`);
}

/** Returns whether the data of other members can cancel a recovery. A drill becomes a separate cluster anyway. */
export function heedsMembers({ request }: ForcedRecovery): boolean {
  return request?.isDrill !== true && request?.acceptsLoss !== true;
}
