/**
 * Checks that a data directory is the one that its cluster expects at this server: not a copy, not reverted, and not a second cluster.
 * It checks before the member sends a Raft message, and again while it runs, because the evidence may be unreachable at first.
 */
import { assert } from "../../lib/assert.ts";
import type { Identity, Member, MemberOptions, MemberPorts, Resumption } from "../../member/index.ts";
import { DiskError, type LinkHeaders, type PeerClient, type PeerGuard } from "../../ports/index.ts";
import { formatId, type Membership } from "../../state/membership/index.ts";
import type { Callers } from "./callers.ts";
import { type IncarnationRecord, nextIncarnation, readIncarnations, writeIncarnations } from "./incarnation.ts";
import { IncarnationGuard, type Verdict } from "./incarnation-guard.ts";
import { isBehind } from "./log-summary.ts";
import { checkMove } from "./move-check.ts";
import { type Placement, participantOf } from "./protocol.ts";
import { QuarantineError } from "./quarantine.ts";
import { findRival } from "./rival-cluster.ts";
import { copyQuarantine, type Quarantine, revertedQuarantine, rivalQuarantine } from "./wait-causes.ts";
import type { Waiting } from "./waiting.ts";

/** The server's settings and state, and a callback that stops its member. */
export interface IdentityCheckParts {
  readonly ports: MemberPorts;
  readonly options: MemberOptions;
  /** The peer URLs that `--join` lists; empty without that flag. */
  readonly listed: readonly string[];
  /** The client for status requests. It must have a short timeout, so that peers that are down do not delay a start. */
  readonly client: PeerClient;
  readonly callers: Callers;
  readonly waiting: Waiting;
  quarantine(quarantine: Quarantine): void;
}

/** A member whose data directory has been opened, but which is not running yet. */
export interface OpenedMember extends Identity {
  readonly membership: Membership;
  /** The cluster and member list that the member got at its first start. Absent unless the member was created by `--join`. */
  readonly placement: Placement | undefined;
  /** Whether this start forces a new cluster. An operator may do that on any copy of the data, so the identity checks are skipped. */
  readonly isForced: boolean;
}

const tickMs = 1_000;

/** Checks the identity of one server's data directory. Use it as a peer guard, and call `beforeRun` and then `watch`. */
export class IdentityCheck implements PeerGuard {
  /** The random token of this member's current incarnation; empty until the token has been stored durably. */
  token = "";
  readonly #parts: IdentityCheckParts;
  #ignoredIds: readonly string[] = [];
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

  /** Records durably that the quarantined data is this member's current data, and on which terms it goes on. */
  async overrule({ rivalId }: Quarantine, next: Resumption | undefined): Promise<void> {
    const { ports, options } = this.#parts;
    const record = await readIncarnations(ports.disk, options);

    const own = nextIncarnation(ports, { previous: record.own, supersedes: true });
    const ignoredClusters = rivalId === undefined ? record.ignoredClusters : [...record.ignoredClusters, rivalId];

    // The member may not have caught up since an earlier resumption, whose log it must still wait for.
    const earlier = record.resumption;
    const end = earlier && next && isBehind(next.end, earlier.end) ? earlier.end : next?.end;
    const resumption = next && end ? { term: Math.max(next.term, earlier?.term ?? 0), end } : earlier;
    await writeIncarnations(ports.disk, options, { ...record, own, ignoredClusters, resumption });
  }

  /** Rejects with a `QuarantineError` if the member must not run. Otherwise begins its next incarnation. */
  async beforeRun(opened: OpenedMember): Promise<void> {
    assert(this.#member === undefined, "an incarnation begins before its member runs");

    const { ports, options, client } = this.#parts;
    const stored = await readIncarnations(ports.disk, options);
    this.#ignoredIds = [formatId(opened.clusterId), ...stored.ignoredClusters];

    if (!opened.isForced) {
      await this.#checkMove(opened);
      if (stored.own === undefined && opened.placement === undefined) await this.#checkRestored(opened);
    }

    // On a full disk, the member runs without an incarnation, as earlier releases do.
    const own = nextIncarnation(ports, { previous: stored.own, supersedes: opened.isForced });
    if (!(await this.#save({ ...stored, own }))) return;

    this.token = own.token;
    this.#guard = new IncarnationGuard({
      own: { ...own, peerUrls: options.advertisePeerUrls },
      known: stored.peers,
      membership: opened.membership,
      client,
      isConnected: (id) => this.#member?.cluster.connectionOf(id).isConnected === true,
      onKnown: (peers) => this.#saveLater({ ...stored, own, peers }),
      onRefused: (verdict, peerId) => this.#parts.quarantine(quarantineOf(verdict, formatId(peerId))),
    });
  }

  /** Until the member stops, periodically records the peers' incarnations and examines any other cluster that connects to the member. */
  watch(member: Member, placement: Placement | undefined): void {
    const { clock } = this.#parts.ports;
    this.#member = member;

    let dueMs = clock.nowMs();
    member.events.ticked.subscribe(() => {
      // Skip the checks without a leader: the member then commits nothing, and may be the first of several to be restored.
      if (clock.nowMs() < dueMs || member.leaderId === 0n || member.lifetime.isOver) return;
      this.#guard?.tick();

      dueMs = Number.POSITIVE_INFINITY;
      void this.#checkCallers(member, placement).then(() => {
        dueMs = clock.nowMs() + tickMs;
      });
    });
  }

  async #checkCallers({ membership, lifetime }: Member, placement: Placement | undefined): Promise<void> {
    const urls = this.#foreignUrls();
    if (urls.length === 0) return;

    const { voters } = membership;
    const isLoneBootstrap = placement?.isBootstrap === true && placement.members.length === 1 && voters.length === 1;
    const rival = await findRival(this.#parts.client, { urls, voters, ignoredIds: this.#ignoredIds, isLoneBootstrap });
    if (rival !== undefined && !lifetime.isOver) this.#parts.quarantine(rivalQuarantine(rival));
  }

  #checkMove({ memberId, clusterId, membership, placement }: OpenedMember): Promise<void> {
    const { ports, options, listed } = this.#parts;
    const self = { id: formatId(memberId), name: options.name, peerUrls: options.advertisePeerUrls };
    const members = membership.member(memberId) ? membership.members.map(participantOf) : (placement?.members ?? []);

    return checkMove({ ...this.#parts, clock: ports.clock }, { self, clusterId: formatId(clusterId), members, listed });
  }

  /**
   * Looks for a rival cluster before a restored single-member cluster starts. Such a cluster would otherwise serve clients before
   * `watch` could stop it.
   */
  async #checkRestored({ membership }: OpenedMember): Promise<void> {
    const { options, listed, client, callers } = this.#parts;
    // Skip the check without `--join`. It would otherwise delay the first start of every restored single-member cluster.
    if (membership.voters.length !== 1 || listed.length === 0) return;

    await callers.listen();
    const rival = await findRival(client, {
      urls: [...new Set([...listed, ...this.#foreignUrls()])],
      voters: [{ name: options.name, peerUrls: options.advertisePeerUrls }],
      ignoredIds: this.#ignoredIds,
      isLoneBootstrap: false,
    });
    if (rival !== undefined) throw new QuarantineError(rivalQuarantine(rival));
  }

  #foreignUrls(): string[] {
    const foreign = this.#parts.callers.recent.filter(({ clusterId }) => !this.#ignoredIds.includes(clusterId));
    return foreign.flatMap(({ peerUrls }) => peerUrls.slice(0, 1));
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

function quarantineOf(verdict: Verdict, peerId: string): Quarantine {
  return verdict === "copy"
    ? copyQuarantine(`peer ${peerId} has reached another process with this member's ID`)
    : revertedQuarantine(`peer ${peerId} knows a later run of this member`);
}
