/**
 * Implements a member's role in a replica cluster: startup, following the archive as leader, status, promotion, and the
 * refusal of client requests.
 */

import { type EtcdError, etcdError, replicapb, wrapInternalRequest } from "@etcd-ts/proto";
import { required } from "../../lib/assert.ts";
import { ended } from "../../lib/ended.ts";
import { waitMs, within } from "../../lib/wait.ts";
import type { ClientRequest, Member, Refusal, Service } from "../../member/index.ts";
import type { ObjectStore } from "../../ports/index.ts";
import { encodeExtension } from "../../state/apply/index.ts";
import type { Requester } from "../../state/auth/index.ts";
import { findTimelines, type TimelineParent } from "../backup/archive/index.ts";
import { highestRevisionIn, proposeRaise, revisionAbove, revisionBump } from "../recovery/index.ts";
import { ArchiveFollower, type ReplicaSource } from "./archive-follower.ts";
import { installCheckpoint } from "./install-checkpoint.ts";
import { clockSkewMsMax } from "./primary-watch.ts";
import { type ReplicaMachine, replicaExtension } from "./replica-machine.ts";

type Command = Partial<replicapb.ReplicaCommand>;

const waitStepMs = 50;
/** The maximum time that a promotion waits for the replica to apply the rest of the archive. */
const drainTimeoutMs = 30_000;
/** The maximum time that a promotion waits for the revisions in the archives, which may be lost with the primary. */
const listingTimeoutMs = 3_000;
const healthRoutes: ReadonlySet<string> = new Set(["GET /health", "GET /readyz"]);

/**
 * Manages replica mode. Exists on every member, and does nothing unless the cluster is a replica or the member has a
 * source to follow.
 */
export class Replica implements Service {
  readonly #member: Member;
  readonly #machine: ReplicaMachine;
  readonly #source: ReplicaSource | undefined;
  /** The archive of this cluster's own backup. */
  readonly #ownArchive: ObjectStore | undefined;
  #follower: { readonly task: ArchiveFollower; readonly term: number } | undefined;
  #wasReadOnly = false;
  #isActive = false;

  constructor(member: Member, source: ReplicaSource | undefined, ownArchive?: ObjectStore) {
    this.#member = member;
    this.#machine = member.state.extensions.stateOf(replicaExtension);
    this.#source = source;
    this.#ownArchive = ownArchive;
    this.#wasReadOnly = this.isReadOnly;
    this.#machine.onChanged = () => this.#recordChanged();
    member.events.leaderChanged.subscribe(() => this.#follow());
    if (this.isReadOnly) this.#activate();
  }

  /** Whether the cluster is a replica, or this member was started to make it one. */
  get isReadOnly(): boolean {
    const { record } = this.#machine;
    return record === undefined ? this.#source !== undefined : !record.isPromoted;
  }

  /** Installs a checkpoint of the primary once the log entries with all its parts have been applied. */
  beforeEntry(): Promise<void> | undefined {
    return this.#machine.blocksEntries ? installCheckpoint(this.#member.local) : undefined;
  }

  /**
   * Makes a new cluster a replica if this member was started with `--replica-of`. Resolves once there is data to serve,
   * or a problem to report. Rejects if the cluster has data of its own. Call it after the member has caught up.
   */
  async ready(): Promise<void> {
    const { ports, lifetime } = this.#member;
    if (this.#source === undefined) return;
    while (!lifetime.isOver) {
      const { record, isEmpty } = this.#machine;
      if (record?.isPromoted === true) return ports.log.info("--replica-of is ignored: the cluster has been promoted");
      if (record !== undefined && (record.source !== undefined || record.problem !== "")) return;

      if (record === undefined && !isEmpty)
        throw new Error(
          "--replica-of needs a new cluster, but this one has data of its own: " +
            "use empty data directories, or remove the flag",
        );

      if (record === undefined) await this.#propose({}).catch(() => {});
      await waitMs(ports.clock, waitStepMs);
    }
  }

  /** Stops following the archive, because the member has begun to stop. */
  stop(): void {
    this.#follow();
  }

  /**
   * Returns whether the cluster is a replica that was promoted at the given timeline and index of its primary's
   * archive.
   */
  isPromotedFrom({ timeline, index }: TimelineParent): boolean {
    const { source, position } = this.#machine.record ?? {};
    return source?.timeline === timeline && position?.index === index;
  }

  /** Follows the archive if this member is the running leader of a replica, and stops otherwise. */
  #follow(): void {
    const { ports, leader, lifetime } = this.#member;
    const follows = leader.isSelf && this.#machine.readOnlyRefusal !== undefined && !lifetime.isOver;
    if (follows && this.#follower?.term === leader.term) return;

    this.#follower?.task.stop();
    this.#follower = undefined;
    if (!follows) return;

    const { term } = leader;
    const isWanted = () => leader.isSelf && leader.term === term && this.#follower?.task === task;
    const propose = async (commands: readonly Command[]) => {
      await Promise.all(commands.map((command) => this.#propose(command, { isWanted })));
    };
    const task: ArchiveFollower = new ArchiveFollower({
      ...ports,
      source: this.#source,
      machine: this.#machine,
      propose,
    });
    this.#follower = { task, term };
    void task.run();
  }

  /** Returns the replica status as this member has applied it. */
  status(): replicapb.ReplicaStatusResponse {
    const {
      source,
      position,
      isPromoted,
      idleAtMs = 0,
      problem = "",
      primaryMayRun = false,
    } = this.#machine.record ?? {};
    const { revision = 0, timeMs: lastChangeMs = 0 } = position ?? {};
    const replicaState = source === undefined ? "loading" : "following";
    const state = this.isReadOnly ? replicaState : isPromoted === true ? "promoted" : "none";

    const nowMs = this.#member.ports.clock.wallMs();
    // Ignore a timestamp that is further in the future than clock skew can explain.
    const sinceMs =
      nowMs - Math.max(0, ...[lastChangeMs, idleAtMs].filter((timeMs) => timeMs <= nowMs + clockSkewMsMax));
    const lagMs = state === "following" ? Math.max(0, sinceMs) : 0;
    const { compactRevision } = this.#member.store;
    const timeline = source?.timeline ?? "";
    return { state, timeline, revision, lastChangeMs, lagMs, problem, primaryMayRun, compactRevision };
  }

  /**
   * Makes the replica cluster writable. Unless `force` is set, first waits until it has applied everything in the
   * archive. Has no effect if it is already promoted.
   */
  async promote(by: Requester, request: Partial<replicapb.ReplicaPromoteRequest>): Promise<void> {
    const { force = false, bumpRevision = 0, raise = false } = request;
    const replica = this.#machine;
    await ended((done) => this.#member.requests.reads.add(done));
    if (replica.record === undefined) throw etcdError("notReplica");
    if (!force) await this.#drained();
    const archivedRevision = raise && !replica.record.isPromoted ? await this.#archivedRevision() : 0;

    // Propose nothing if the replica is already promoted, because members that cannot apply the command may have joined
    // since.
    if (replica.record.isPromoted) return;

    const { store, v2, ports } = this.#member;
    const revision = revisionAbove(ports.clock.wallMs(), store.currentRevision, archivedRevision);
    const step = raise ? revision - store.currentRevision : bumpRevision;
    const promoting = this.#propose({ promote: true, bumpRevision: step }, { by }).catch((error: unknown) => {
      if (replica.record?.isPromoted !== true) throw error;
    });

    // The command, which release 1.6 must apply alike, leaves the v2 index alone. The next entry raises that.
    // A replica rejects this entry, so it has no effect if the promotion is denied.
    const raising = raise && v2.hasKeys ? proposeRaise(this.#member, revision + revisionBump) : undefined;
    const [, raised] = await Promise.allSettled([promoting, raising]);
    await promoting;
    if (raised.status === "rejected")
      ports.log.error("cannot raise the v2 index: restart v2 clients that watch", { error: raised.reason });
  }

  /** Returns the highest revision in the primary's archive and this cluster's own, as far as they can be read. */
  async #archivedRevision(): Promise<number> {
    const { clock, log } = this.#member.ports;
    const highestIn = (store: ObjectStore) => findTimelines(store).then(highestRevisionIn);
    const readings = [
      this.#source?.open().then((store) => highestIn(store).finally(() => store.close())),
      this.#ownArchive && highestIn(this.#ownArchive),
    ].map((reading) => within(clock, listingTimeoutMs, reading ?? Promise.resolve(0)).catch(() => undefined));

    const revisions = await Promise.all(readings);
    if (revisions.includes(undefined)) log.warn("cannot read the revisions in an archive; raising without them");
    return Math.max(...revisions.map((revision) => revision ?? 0));
  }

  /** Resolves once a poll of the archive that began after this call has reached the archive's end. */
  async #drained(): Promise<void> {
    const { ports, lifetime } = this.#member;
    const deadlineMs = ports.clock.nowMs() + drainTimeoutMs;
    const record = () => required(this.#machine.record, "a replica keeps its record");
    if (!record().isPromoted) await this.#propose({ refresh: true });

    // Wait for two status checks, because the next check to finish may have begun before this call.
    const wanted = record().checkCount + 2;
    for (;;) {
      const { isPromoted, checkCount, problem } = record();
      if (isPromoted || checkCount >= wanted) return;
      if (lifetime.isOver) throw etcdError("stopped");

      if (problem !== "" || ports.clock.nowMs() > deadlineMs) {
        const { revision } = this.status();
        const reason = problem || "the replica is still reading it";
        throw etcdError("replicaBehind", {
          detail: `${reason}; try again, or use --force to promote at revision ${revision}`,
        });
      }

      await waitMs(ports.clock, waitStepMs);
    }
  }

  /** Proposes a command without a size limit, because the primary may accept larger requests than this cluster does. */
  #propose(
    command: Command,
    { by, isWanted }: { readonly by?: Requester; readonly isWanted?: () => boolean } = {},
  ): Promise<void> {
    const { ids, proposer } = this.#member.requests;
    const raw = encodeExtension("replica", replicapb.ReplicaCommand.encode(replicapb.ReplicaCommand.create(command)));
    const id = ids.next();
    const data = wrapInternalRequest({ headerId: id, ...by, field: "extension", raw });
    return ended((done) =>
      proposer.add({ id, field: "extension", data, isWanted }, (error) => done(error), Number.POSITIVE_INFINITY),
    );
  }

  #recordChanged(): void {
    if (this.isReadOnly) this.#activate();
    this.#follow();
    if (this.#wasReadOnly === this.isReadOnly) return;
    this.#wasReadOnly = this.isReadOnly;
    this.#member.events.readOnlyChanged.emit();
  }

  /** Adds the admission check and the metrics, which only replica clusters need. */
  #activate(): void {
    if (this.#isActive) return;

    this.#isActive = true;
    this.#member.admission.addCheck((request) => (this.isReadOnly ? this.#refusalOf(request) : undefined));
    const gauge = (name: string, help: string, read: (status: replicapb.ReplicaStatusResponse) => number) =>
      this.#member.ports.metrics.gaugeOf({ name: `etcd_replica_${name}`, help }, () => read(this.status()));
    gauge("read_only", "1 until the replica is promoted, then 0.", () => Number(this.isReadOnly));
    gauge(
      "lag_seconds",
      "Age of the newest state of the primary that the replica is known to have.",
      ({ lagMs }) => lagMs / 1000,
    );
    gauge("failing", "1 while the replica cannot follow its primary, otherwise 0.", ({ problem }) =>
      Number(problem !== ""),
    );
    gauge(
      "last_change_timestamp_seconds",
      "When the primary applied the last entry that the replica has.",
      ({ lastChangeMs }) => lastChangeMs / 1000,
    );
  }

  /**
   * Returns the refusal for a request that the replica cannot serve, or undefined. Writes and keep-alives are always
   * refused. Most others are refused until the first checkpoint is installed, because the replica has no users yet.
   */
  #refusalOf({ kind, method }: ClientRequest): Refusal | undefined {
    const refuse = ({ grpc, text }: EtcdError): Refusal => ({ code: grpc, message: text });
    if (kind === "write" || kind === "keepAlive") return refuse(etcdError("readOnlyReplica"));
    if (this.#machine.record?.source !== undefined) return undefined;
    const isServed = kind === "status" || kind === "login" || (kind === "health" && !healthRoutes.has(method));
    return isServed ? undefined : refuse(etcdError("replicaLoading"));
  }
}
