/**
 * Gathers the evidence for a start that is asked to force a new cluster, and acts on the decision (ADR 0033).
 *
 * Invariants: no request remains after a start. A canceled recovery has not changed the log, and the member starts as
 * usual.
 */

import {
  type AutomaticAction,
  type MemberOptions,
  type MemberPorts,
  memberPaths,
  type RecoveryTerms,
} from "../../../member/index.ts";
import { type PeerClient, readTextFile, replaceTextFile } from "../../../ports/index.ts";
import { formatId, hasMoved, parseId } from "../../../state/membership/index.ts";
import { Wal } from "../../../storage/wal/index.ts";
import {
  cancellationAction,
  type ForcedRecovery,
  type ForcedStartPorts,
  listedUrlsOf,
  markDrill,
  type RecoveryRequest,
  readDrillMark,
  readLocations,
  readRequest,
  readSurvivor,
  recordLocations,
  removeRequest,
  requestBump,
  type Survivor,
  stateOf,
  whileLocked,
  writeRequest,
} from "../../recovery/index.ts";
import { recoverCommand } from "../decide/choices.ts";
import { decide } from "../decide/decide.ts";
import { heedsMembers, type RecoveryEvidence } from "../decide/recovery-rules.ts";
import type { JoinConfig } from "../files/join-intent.ts";
import { readWaitRecord } from "../files/wait-record.ts";
import type { StatusResponse } from "../peers/protocol.ts";
import { findRecoveryPeers } from "../peers/recovery-peers.ts";
import { peerUrlsOf, surveyPeers } from "../peers/survey.ts";
import { raisesRevision } from "../recover/plan-recovery.ts";
import { beginRecovery } from "./begin-recovery.ts";

/** The settings and interfaces of the starting server. */
export interface RecoveryParts {
  readonly ports: MemberPorts & ForcedStartPorts;
  readonly options: MemberOptions & { readonly join: JoinConfig | undefined; readonly absoluteWalDir?: string };
  /** The client for status requests. It must have a short timeout. */
  readonly client: PeerClient;
  record(action: Pick<AutomaticAction, "action" | "reason">): void;
}

/** The cause and the terms of a start that forces a new cluster. Any other start has neither. */
export type Forcing =
  | { readonly forcedBy?: undefined; readonly recovery?: undefined }
  | { readonly forcedBy: "flag" | "request"; readonly recovery?: RecoveryTerms };

/**
 * Checks the quorum recovery that a request file or the flag asks for, and cancels it unless it is safe. Rejects if a
 * drill is not. `onRequest` must show the recovery to peers: of two at the same time, one then sees the other.
 */
export async function prepareRecovery(parts: RecoveryParts, onRequest: () => void): Promise<Forcing> {
  const { ports, options } = parts;
  const { disk } = ports;
  const { dataDir } = options;
  await protectOriginal(parts);

  const unchecked: Forcing = options.forceNewCluster === true ? { forcedBy: "flag" } : {};
  const hasFlag = options.forceNewCluster === true && (await disk.stat(dataDir)) !== undefined;
  if (!hasFlag && (await readRequest(disk, dataDir)) === undefined) return unchecked;

  // Wait for the directory lock, because another process on this directory may be carrying out the recovery.
  return await whileLocked(ports, dataDir, async (): Promise<Forcing> => {
    const request = await readRequest(disk, dataDir);
    if (request !== undefined) onRequest();

    // The flag is not checked on data that this release has never run on. On a removed member, the start itself fails.
    const survivor = await readSurvivor(ports, options);
    const isListed = survivor?.membership.isRemoved(survivor.memberId) === false;
    if (request === undefined && !(hasFlag && isListed)) {
      if (survivor === undefined && (await Wal.exists(disk, memberPaths(options).wal)))
        await requestBump(disk, dataDir, { knownRevision: 0, yieldsToCompat: true });
      return unchecked;
    }

    const hasData = survivor !== undefined && (request === undefined || survivor.index > 0);
    const outcome = hasData ? await check(parts, survivor, request) : "the data directory has no store or no log";
    if (typeof outcome !== "string") return { forcedBy: request ? "request" : "flag", recovery: outcome };

    // Do not cancel a drill, because an ordinary start would run the copy as a member of the original cluster.
    if (request?.isDrill === true)
      throw new Error(
        `cannot start the recovery drill: ${outcome}; to withdraw it, run ${recoverCommand(dataDir)} --cancel`,
      );
    await cancel(parts, outcome);
    return {};
  });
}

/** Removes the recovery request after the member has started, and records the locations that a later recovery needs. */
export async function finishRecovery(parts: RecoveryParts, { forcedBy }: Forcing): Promise<void> {
  const { ports, options, record } = parts;
  const { disk } = ports;
  const { dataDir, walDir } = options;

  if (await removeRequest(disk, dataDir)) {
    if (forcedBy === "request")
      record({ action: "recover-quorum", reason: "an operator has chosen this data with etcdutl" });
    else await cancel(parts, "it was requested during this start: stop the member first");
  }

  // The marker holds the data directory's path, so that it does not count in a copy.
  const path = memberPaths(options).forcedMarker;
  if (options.forceNewCluster === true) await replaceTextFile(disk, { path, text: dataDir });
  else if ((await disk.stat(path)) !== undefined) await disk.remove(path);

  // On failure, only warn: a member must be able to start on a full disk, and `etcdutl recover` has flags for these.
  const self = ports.backup && { name: options.name, peerUrls: options.advertisePeerUrls };
  const locations = { walDir, backupUrl: backupUrlOf(ports), keyFile: ports.backup?.keyFile, ...self };
  await recordLocations(disk, dataDir, locations).catch((error: Error) =>
    ports.log.warn("failed to record the WAL and backup locations", { error: error.message }),
  );
}

async function cancel({ ports, options, record }: RecoveryParts, reason: string): Promise<void> {
  ports.log.error("canceled the quorum recovery", { reason });
  record({ action: cancellationAction, reason });
  await removeRequest(ports.disk, options.dataDir);
}

/** Returns the terms of a recovery whose witness is now fenced, or the reason why it must be canceled. */
async function check(
  parts: RecoveryParts,
  survivor: Survivor,
  request: RecoveryRequest | undefined,
): Promise<RecoveryTerms | string> {
  const { ports, options } = parts;
  const { disk } = ports;
  const { dataDir } = options;

  // The copy of a v2 backup is not in its own member list.
  const recorded = listedUrlsOf(survivor);
  const id = parseId(request?.generation ?? "") ?? ports.random.uint64() | 1n;
  const evidence: RecoveryEvidence = {
    survivor,
    request,
    generationId: id,
    hasMoved: recorded.length === 0 || hasMoved(recorded, options.advertisePeerUrls),
    waitRecord: await readWaitRecord(disk, dataDir),
    wasForced: (await readTextFile(disk, memberPaths(options).forcedMarker)) === dataDir,
  };

  let decision = decide("recovery", evidence);
  if (decision.kind === "survey") {
    if (request !== undefined && request.state === undefined)
      await writeRequest(disk, dataDir, { ...request, state: stateOf(survivor), generation: formatId(id) });
    decision = decide("recovery", { ...evidence, peers: await findPeers(parts, evidence) });
  }
  if (decision.kind === "cancel") return decision.reason;

  const clearance =
    decision.kind === "complete"
      ? ({ loss: "unknown", knownRevision: 0 } as const)
      : await beginRecovery(ports, evidence);
  if ("refusal" in clearance) return clearance.refusal;
  const { knownRevision = 0, ...terms } = clearance;

  if (request?.isDrill === true) await markDrill(disk, dataDir, await readLocations(disk, dataDir));

  // An interrupted recovery has made its request already.
  if (decision.kind === "begin" && raisesRevision(clearance.loss, request ?? {}))
    await requestBump(disk, dataDir, {
      knownRevision,
      hasRival: survivor.isWaiting || clearance.loss === "accepted",
      hasWaitedForRival: survivor.isWaiting,
      yieldsToCompat: request === undefined,
    });

  return { id, ...terms, hasNewAddress: request !== undefined && evidence.hasMoved };
}

async function findPeers({ ports, options, client }: RecoveryParts, recovery: ForcedRecovery) {
  const { survivor, request } = recovery;
  const running = heedsMembers(recovery) ? await findRecoveryPeers(client, ports.clock, survivor) : [];
  if (request === undefined) return { running, responses: [] };

  const except = options.advertisePeerUrls;
  const memberUrls = request.isDrill === true ? [] : peerUrlsOf(survivor.membership.members);
  const responses = await surveyPeers(client, [...(options.join?.urls ?? []), ...memberUrls], { except });
  const isSelf = ({ status }: StatusResponse) =>
    status?.state === "recovering" && status.self?.peerUrls.some((url) => except.includes(url));
  return { running, responses: responses.filter((response) => !isSelf(response)) };
}

/** Rejects if the copy of a drill would write to its original's WAL, or to its backup. */
async function protectOriginal({ ports, options }: RecoveryParts): Promise<void> {
  const { disk } = ports;
  const { dataDir, walDir, absoluteWalDir } = options;
  const refusal = (what: string, advice: string) =>
    new Error(
      `a recovery drill must not write to the original cluster's ${what}: ${advice}; ` +
        `if this is no drill, run ${recoverCommand(dataDir)} --cancel, and delete any file member/DRILL`,
    );

  const isNewDrill = (await readRequest(disk, dataDir))?.isDrill === true;
  const original = await (isNewDrill ? readLocations : readDrillMark)(disk, dataDir);
  if (original.backupUrl && folderOf(original.backupUrl) === folderOf(backupUrlOf(ports) ?? ""))
    throw refusal("backup", "remove or change --backup-url");

  // The original has recorded the path as it was given, which may be relative.
  if (original.walDir && [absoluteWalDir, walDir].some((path) => folderOf(path ?? "") === folderOf(original.walDir!)))
    throw refusal("WAL", `copy ${original.walDir} to another path, and pass that as --wal-dir`);
}

/** Returns the backup URL of a server, with its options. */
export function backupUrlOf({ backup }: ForcedStartPorts): string | undefined {
  return backup?.url ?? backup?.store.url;
}

/** Returns a store's URL without its options and trailing slashes. */
function folderOf(url: string): string {
  return url.replace(/\?.*/s, "").replace(/\/+$/, "");
}
