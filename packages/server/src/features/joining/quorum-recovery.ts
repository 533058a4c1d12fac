/**
 * Decides whether a start forces a new cluster, because of a recovery request or `--force-new-cluster` (ADR 0033).
 *
 * Invariants: a request takes effect only on the state for which it was made, and no request remains after a start. A
 * canceled recovery has not changed the log, and the member starts as usual.
 */

import { assert } from "../../lib/assert.ts";
import {
  type AutomaticAction,
  type MemberOptions,
  type MemberPorts,
  memberPaths,
  type RecoveryTerms,
  whenFree,
} from "../../member/index.ts";
import { readTextFile, replaceTextFile } from "../../ports/index.ts";
import { formatId, parseId } from "../../state/membership/index.ts";
import {
  beginRecovery,
  cancellationAction,
  type ForcedRecovery,
  type ForcedStartPorts,
  markDrill,
  type RecoveryRequest,
  readDrillMark,
  readLocations,
  readRequest,
  readSurvivor,
  recordLocations,
  removeRequest,
  type Survivor,
  stateOf,
  writeRequest,
} from "../recovery/index.ts";
import { hasMoved } from "./addresses.ts";
import { recoverCommand } from "./choices.ts";
import type { StatusResponse } from "./protocol.ts";
import { readQuarantine } from "./quarantine.ts";
import { findRecoveryPeers } from "./recovery-peers.ts";
import { peerUrlsOf } from "./survey.ts";

/**
 * How long the member on which a quorum recovery runs looks for peers that would make the recovery unnecessary or
 * harmful.
 */
const peerSearchMs = 3_000;

/** The dependencies of `QuorumRecovery` during a member's start. */
export interface RecoveryParts {
  readonly ports: MemberPorts & ForcedStartPorts;
  readonly options: MemberOptions;
  /** Requests the status of the peers in `--join`, and of the peers at `urls`. */
  survey(urls: readonly string[]): Promise<StatusResponse[]>;
  record(action: Pick<AutomaticAction, "action" | "reason">): void;
}

/**
 * Handles a quorum recovery during one start of a server. Call `decide` before the member starts, and `finish` after.
 */
export class QuorumRecovery {
  /** Whether a recovery is in progress. This is reported to peers until the member has a leader. */
  isRecovering = false;
  readonly #parts: RecoveryParts;
  #obeysFlag: boolean;
  #terms: RecoveryTerms | undefined;

  constructor(parts: RecoveryParts) {
    this.#parts = parts;
    this.#obeysFlag = parts.options.forceNewCluster === true;
  }

  /** The settings with which the member must start. */
  get startOptions(): { readonly forceNewCluster: boolean; readonly recovery: RecoveryTerms | undefined } {
    return { forceNewCluster: this.#obeysFlag || this.isRecovering, recovery: this.#terms };
  }

  /**
   * Checks a quorum recovery that a request file or a flag asks for, and cancels it unless it is safe. Rejects if a
   * drill is not.
   */
  async decide(): Promise<void> {
    const { ports, options } = this.#parts;
    const { disk } = ports;
    const { dataDir } = options;
    await this.#protectOriginalBackup();

    const hasFlag = this.#obeysFlag && (await disk.stat(dataDir)) !== undefined;
    if (!hasFlag && (await readRequest(disk, dataDir)) === undefined) return;

    // Wait for the directory lock, because another process on this directory may be carrying out the recovery.
    const lock = await whenFree(ports, dataDir, () => disk.lockDirectory(dataDir));
    try {
      const request = await readRequest(disk, dataDir);
      // Set `isRecovering` before querying the peers. If two members recover at the same time, at least one of them
      // then sees the other.
      this.isRecovering = request !== undefined;

      const refusal = request === undefined ? await this.#checkFlag() : await this.#checkRequest(request);

      // Do not cancel a drill, because an ordinary start would run the copy as a member of the original cluster.
      if (refusal !== undefined && request?.isDrill === true)
        throw new Error(
          `cannot start the recovery drill: ${refusal}; to withdraw it, run ${recoverCommand(dataDir)} --cancel`,
        );
      if (refusal !== undefined) await this.#cancel(refusal);
    } finally {
      await lock.release();
    }
    assert(!this.isRecovering || this.#terms !== undefined, "a requested recovery has passed its checks");
  }

  /**
   * Checks a request that `etcdutl recover` has made while the server waits. Resolves with whether a recovery begins.
   */
  async decideWhileWaiting(): Promise<boolean> {
    const { ports, options } = this.#parts;
    if ((await readRequest(ports.disk, options.dataDir))?.isImmediate !== true) return false;

    await this.decide();
    return this.isRecovering;
  }

  /**
   * Removes the recovery request after the member has started, and records the WAL directory and backup URL, which a
   * later recovery needs.
   */
  async finish(): Promise<void> {
    const { ports, options, record } = this.#parts;
    const { disk } = ports;
    const { dataDir, walDir } = options;

    if (await removeRequest(disk, dataDir)) {
      if (this.isRecovering)
        record({ action: "recover-quorum", reason: "an operator has chosen this data with etcdutl" });
      else await this.#cancel("it was requested during this start: stop the member first");
    }

    const path = flagMarkPath(options);
    if (options.forceNewCluster === true) await replaceTextFile(disk, { path, text: dataDir });
    else if ((await disk.stat(path)) !== undefined) await disk.remove(path);

    // On failure, only warn: a member must be able to start on a full disk, and `etcdutl recover-quorum` has flags for
    // these locations.
    const locations = { walDir, backupUrl: backupUrlOf(ports), keyFile: ports.backup?.keyFile };
    await recordLocations(disk, dataDir, locations).catch((error: Error) =>
      ports.log.warn("failed to record the WAL and backup locations", { error: error.message }),
    );
  }

  /** Cancels the recovery: removes the recovery request, so that the member starts normally. */
  async #cancel(reason: string): Promise<void> {
    const { ports, options, record } = this.#parts;
    ports.log.error("canceled the quorum recovery", { reason });
    record({ action: cancellationAction, reason });

    await removeRequest(ports.disk, options.dataDir);
    this.isRecovering = false;
    this.#obeysFlag = false;
    this.#terms = undefined;
  }

  /**
   * Returns the reason why the recovery request must be refused. If it is acceptable, sets the `RecoveryTerms` and
   * returns undefined.
   */
  async #checkRequest(request: RecoveryRequest): Promise<string | undefined> {
    const { ports, options } = this.#parts;
    const survivor = await readSurvivor(ports, options);
    if (survivor === undefined || survivor.index === 0) return "the data directory has no store or no log";

    const id = parseId(request.generation ?? "") ?? ports.random.uint64() | 1n;
    if (isInterrupted(survivor, id)) {
      this.#terms = { id, loss: "unknown", keepsWholeLog: true, hasNewAddress: this.#hasMoved(survivor) };
      return undefined;
    }

    const isMoved = this.#hasMoved(survivor);
    if (request.isDrill === true && !isMoved)
      return "it has the peer URL of the original member: change --initial-advertise-peer-urls";

    const state = stateOf(survivor);
    if (request.state === undefined)
      await writeRequest(ports.disk, options.dataDir, { ...request, state, generation: formatId(id) });
    else if (request.state !== state) return `it was requested for ${request.state}, but this is ${state}`;

    const recovery = { survivor, generationId: id, request, hasMoved: isMoved };
    return (await this.#checkPeers(recovery)) ?? (await this.#begin(recovery));
  }

  /**
   * Rejects if this start would let the copy of a drill write to its original's backup, where it could become the
   * default.
   */
  async #protectOriginalBackup(): Promise<void> {
    const { ports, options } = this.#parts;
    const { disk } = ports;
    const { dataDir } = options;

    const isNewDrill = (await readRequest(disk, dataDir))?.isDrill === true;
    const original = isNewDrill ? (await readLocations(disk, dataDir)).backupUrl : await readDrillMark(disk, dataDir);
    if (original !== undefined && folderOf(original) === folderOf(backupUrlOf(ports) ?? ""))
      throw new Error(
        "a recovery drill must not write to the original cluster's backup: remove or change --backup-url; " +
          `if this is no drill, run ${recoverCommand(dataDir)} --cancel, and delete any file member/DRILL`,
      );
  }

  /**
   * Returns the reason why `--force-new-cluster` must be ignored, or undefined if it may take effect. A data directory
   * on which this release has never run is not checked.
   */
  async #checkFlag(): Promise<string | undefined> {
    const { ports, options } = this.#parts;
    const survivor = this.#obeysFlag ? await readSurvivor(ports, options) : undefined;
    // Do not cancel the recovery of a removed member here: its start fails with the usual error of --force-new-cluster.
    if (survivor === undefined || survivor.membership.isRemoved(survivor.memberId)) return undefined;

    const isMoved = this.#hasMoved(survivor);
    const isRepeated = !isMoved && (await readTextFile(ports.disk, flagMarkPath(options))) === options.dataDir;
    if (isRepeated && (await this.#isLeftOver(survivor)))
      return (
        "--force-new-cluster is left over from the last start: remove the flag; " +
        "to recover again, use etcdutl recover --keep this"
      );

    return this.#begin({ survivor, generationId: ports.random.uint64() | 1n, request: undefined, hasMoved: isMoved });
  }

  /**
   * Returns whether to ignore `--force-new-cluster` when the previous start had that flag too. Applying it again would
   * only remove the members added since. The flag takes effect again only if none of those members has ever served,
   * which is how supervisors undo a failed `member add`.
   */
  async #isLeftOver(survivor: Survivor): Promise<boolean> {
    const { ports, options } = this.#parts;
    const others = survivor.membership.members.filter(({ id }) => id !== survivor.memberId);
    const hasGrown = others.some(({ clientUrls }) => clientUrls.length > 0);
    const mayHaveCommitted = others.length > 1 && !survivor.isInEveryMajority;
    if (hasGrown || mayHaveCommitted || survivor.witness !== undefined) return true;
    if ((await readQuarantine(ports.disk, options.dataDir)) !== undefined) return true;

    return (await findRecoveryPeers(ports, { survivor, timeoutMs: peerSearchMs })).length > 0;
  }

  /** Returns the reason if a peer shows that the recovery would split the cluster, or lose writes needlessly. */
  async #checkPeers({ survivor, request }: ForcedRecovery): Promise<string | undefined> {
    const { ports, options, survey } = this.#parts;

    // The copy of a drill becomes a separate cluster, whatever the original's members do.
    const isDrill = request?.isDrill === true;
    const skipsPeers = isDrill || request?.acceptsLoss === true;
    const peers = skipsPeers ? [] : await findRecoveryPeers(ports, { survivor, timeoutMs: peerSearchMs });

    const urls = isDrill ? [] : peerUrlsOf(survivor.membership.members);
    for (const { url, status } of await survey(urls)) {
      const isOwn = status?.self?.peerUrls.some((one) => options.advertisePeerUrls.includes(one)) === true;
      if (status?.isLeader === true && status.clusterId === formatId(survivor.clusterId))
        return `${url} is a leader with a quorum`;
      if (status?.isLeader === true && urls.includes(url) && !skipsPeers)
        return `${url} leads another cluster: stop it, or join it with --keep cluster`;
      if (status?.state === "recovering" && !isOwn) return `${url} is recovering too`;
    }

    const ahead = peers.find(({ hasMore }) => hasMore)?.member;
    return ahead && `member ${ahead.name} has writes that this one lacks: recover from it, or use --accept-data-loss`;
  }

  async #begin(recovery: ForcedRecovery): Promise<string | undefined> {
    const { ports, options } = this.#parts;
    const { disk } = ports;
    const { dataDir } = options;

    const clearance = await beginRecovery(ports, { ...recovery, quarantine: await readQuarantine(disk, dataDir) });
    if ("refusal" in clearance) return clearance.refusal;

    const { backupUrl } = await readLocations(disk, dataDir);
    if (recovery.request?.isDrill === true && backupUrl !== undefined) await markDrill(disk, dataDir, backupUrl);

    const keepsWholeLog = recovery.request !== undefined || clearance.loss === "none";
    const hasNewAddress = recovery.request !== undefined && recovery.hasMoved;
    this.#terms = { id: recovery.generationId, ...clearance, keepsWholeLog, hasNewAddress };
    return undefined;
  }

  #hasMoved({ membership, memberId }: Survivor): boolean {
    // The copy of a v2 backup is not in its own member list.
    const recorded = membership.member(memberId)?.peerUrls ?? [];
    return recorded.length === 0 || hasMoved(recorded, this.#parts.options.advertisePeerUrls);
  }
}

/**
 * Returns whether a crash interrupted the quorum recovery that began generation `id`, after the recovery's first write
 * and before any other member joined.
 */
function isInterrupted({ membership, commit }: Survivor, id: bigint): boolean {
  const current = membership.generations.at(-1);
  return current?.id === id && (commit <= current.index || membership.members.length === 1);
}

function backupUrlOf({ backup }: ForcedStartPorts): string | undefined {
  return backup?.url ?? backup?.store.url;
}

/** Returns a store's URL without its options and trailing slashes. */
function folderOf(url: string): string {
  return url.split("?")[0]!.replace(/\/+$/, "");
}

/**
 * Returns the path of the marker file of a start with `--force-new-cluster`. It holds the data directory's path, to
 * detect copies.
 */
function flagMarkPath(options: MemberOptions): string {
  return memberPaths(options).forcedMarker;
}
