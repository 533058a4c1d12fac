/**
 * Checks, while a member runs, that its data directory is the one that its cluster expects at this server: not a copy,
 * not reverted, and not a second cluster. That evidence may have been unreachable at its start.
 */

import type { Member, MemberOptions, MemberPorts } from "../../../member/index.ts";
import { DiskError, type LinkHeaders, type PeerClient, type PeerGuard } from "../../../ports/index.ts";
import { formatId } from "../../../state/membership/index.ts";
import { replacedIdsOf } from "../../recovery/index.ts";
import { copyWait, revertedWait, type WaitRecord } from "../decide/wait-causes.ts";
import { type IncarnationRecord, nextIncarnation, writeIncarnations } from "../files/incarnation.ts";
import type { Callers } from "../peers/callers.ts";
import { findRival, missedRestore } from "../peers/rival-cluster.ts";
import { peerUrlsOf, surveyPeers } from "../peers/survey.ts";
import type { Inspection } from "../phases/inspect-directory.ts";
import { IncarnationGuard, type Verdict } from "./incarnation-guard.ts";

/** The server's settings and state, and a callback that stops its member. */
export interface IdentityCheckParts {
  readonly ports: MemberPorts;
  readonly options: MemberOptions;
  readonly inspection: Inspection;
  /**
   * The client for status requests. It must have a short timeout, because a peer that has moved is refused meanwhile.
   */
  readonly client: PeerClient;
  readonly callers: Callers;
  beginWait(record: WaitRecord): void;
}

const tickMs = 1_000;

/** Checks the identity of one server's data directory. Use it as a peer guard, and call `begin` and then `watch`. */
export class IdentityCheck implements PeerGuard {
  /** The random token of this member's current incarnation; empty until the token has been stored durably. */
  token = "";
  readonly #parts: IdentityCheckParts;
  #guard: IncarnationGuard | undefined;
  #member: Member | undefined;
  /** The newest record that has not been written yet. It is written after the write in progress ends. */
  #unsaved: IncarnationRecord | undefined;
  #saving: Promise<unknown> = Promise.resolve();

  constructor(parts: IdentityCheckParts) {
    this.#parts = parts;
  }

  headers(): Record<string, string> {
    return this.#guard?.headers() ?? {};
  }

  refusal(peerId: bigint, headers: LinkHeaders): string | undefined {
    return this.#guard?.refusal(peerId, headers);
  }

  /**
   * Begins the member's next incarnation. Call it before the member runs. A forced start supersedes all earlier ones.
   */
  async begin(): Promise<void> {
    const { ports, options, client, inspection, beginWait } = this.#parts;
    const stored = inspection.incarnations;

    // On a full disk, the member runs without an incarnation, as earlier releases do.
    const own = nextIncarnation(ports, { previous: stored.own, supersedes: options.forceNewCluster === true });
    if (!(await this.#save({ ...stored, own }))) return;

    this.token = own.token;
    this.#guard = new IncarnationGuard({
      own: { ...own, peerUrls: options.advertisePeerUrls },
      known: new Map(Object.entries(stored.peers)),
      members: () => (this.#member ?? inspection.survivor)?.membership.members ?? [],
      client,
      isConnected: (id) => this.#member?.cluster.connectionOf(id).isConnected === true,
      onKnown: (peers) => this.#saveLater({ ...stored, own, peers: Object.fromEntries(peers) }),
      onRefused: (verdict, peerId) => beginWait(waitRecordOf(verdict, formatId(peerId))),
    });
  }

  /**
   * Until the member stops, periodically records the peers' incarnations, and examines any other cluster that connects
   * to the member or runs at a peer's address.
   */
  watch(member: Member): void {
    this.#member = member;

    repeatCheck(member, () => this.#checkAbsentPeers(member));
    repeatCheck(member, () => {
      // Skip these checks without a leader: the member then commits nothing, and may be the first of several to be
      // restored.
      if (member.leaderId === 0n) return undefined;
      this.#guard?.tick();
      return this.#checkCallers(member);
    });
  }

  async #checkCallers(member: Member): Promise<void> {
    const { voters } = member.membership;
    const { client, callers, inspection, beginWait } = this.#parts;
    const { clusterId, incarnations, placement } = inspection;
    const ignoredIds = [clusterId, ...incarnations.ignoredClusters];
    const urls = callers.urlsOutside(ignoredIds);
    if (urls.length === 0) return;

    const isLoneBootstrap = placement?.isBootstrap === true && placement.members.length === 1 && voters.length === 1;
    const replaced = { ids: replacedIdsOf(member.v2, member.clusterId), by: clusterId };
    const rival = await findRival(client, { urls, voters, ignoredIds, isLoneBootstrap, replaced });
    if (rival !== undefined && !member.lifetime.isOver) beginWait(rival);
  }

  /** A restored peer never connects, because its new cluster does not list this member. */
  async #checkAbsentPeers({ membership, memberId, cluster, lifetime }: Member): Promise<void> {
    const { client, inspection, beginWait } = this.#parts;
    const absent = membership.members.filter(({ id }) => id !== memberId && !cluster.connectionOf(id).isConnected);
    if (absent.length === 0) return;

    const record = missedRestore(await surveyPeers(client, peerUrlsOf(absent), { isDirect: true }), inspection);
    if (record !== undefined && !lifetime.isOver) beginWait(record);
  }

  #saveLater(record: IncarnationRecord): void {
    const isQueued = this.#unsaved !== undefined;
    this.#unsaved = record;
    if (isQueued) return;

    this.#saving = this.#saving.then(async () => {
      const newest = this.#unsaved;
      this.#unsaved = undefined;
      if (newest !== undefined && this.#member?.lifetime.isOver !== true) await this.#save(newest);
    });
  }

  /** Writes the incarnation record, and returns whether it is durable. A disk error is logged, not thrown. */
  async #save(record: IncarnationRecord): Promise<boolean> {
    const { ports, options } = this.#parts;
    try {
      await writeIncarnations(ports.disk, options, record);
      return true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      ports.log.warn("failed to record an incarnation", { error: error.message });
      return false;
    }
  }
}

/** Runs a check until the member stops, with a pause after each run. One that returns undefined has not run. */
function repeatCheck({ ports: { clock }, events, lifetime }: Member, check: () => Promise<void> | undefined): void {
  let dueMs = clock.nowMs();
  events.ticked.subscribe(() => {
    const running = clock.nowMs() < dueMs || lifetime.isOver ? undefined : check();
    if (running === undefined) return;

    dueMs = Number.POSITIVE_INFINITY;
    void running.then(() => {
      dueMs = clock.nowMs() + tickMs;
    });
  });
}

function waitRecordOf(verdict: Verdict, peerId: string): WaitRecord {
  return verdict === "copy"
    ? copyWait(`peer ${peerId} has reached another process with this member's ID`)
    : revertedWait(`peer ${peerId} knows a later run of this member`);
}
