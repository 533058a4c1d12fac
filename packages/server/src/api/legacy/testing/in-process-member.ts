/**
 * A member that applies proposals immediately to its own tree, so that the APIs before v3 can run without a cluster.
 * `sync` expires keys, as a leader would. A member that is added never starts, so adding one loses the quorum and later
 * proposals fail, as in the responses recorded from Go etcd.
 */
import { etcdError, Request } from "@etcd-ts/proto";
import type { Clock, FollowerStats } from "../../../ports/index.ts";
import {
  type NodeView,
  nanosOf,
  type ReadOptions,
  recordAddedMember,
  recordAttributes,
  recordClusterVersion,
  recordMachine,
  recordRemovedMember,
  recordUpdatedMember,
  storedKeysPieces,
  type V2Failure,
  type V2Result,
  type V2Stats,
  V2Store,
  type V2Watcher,
  type WatchOptions,
} from "../../../state/v2/index.ts";
import { MemoryBackend } from "../../../storage/backend/testing/index.ts";
import type { ClusterMember, MembershipOutcome, SelfStats, V2Member } from "../../v2/index.ts";

import { recordFirstClusterConfig } from "../index.ts";

/** The releases that can be served. */
export type Dialect = "0.2" | "0.3" | "0.4" | "2.3" | "3.4";

/** The initial settings of a test member. */
export interface InProcessMemberOptions {
  readonly dialect: Dialect;
  readonly name: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly clock: Clock;
}

const ownId = 0x8e9e05c52164694dn;

/** An in-process member for tests of the APIs before v3. It applies each proposal immediately. */
export class InProcessMember implements V2Member {
  readonly id = ownId;
  readonly clusterId = 0xcdf818194e3a8c32n;
  readonly #backend = new MemoryBackend();
  readonly store: V2Store = V2Store.open({ backend: this.#backend });
  readonly #clock: Clock;
  readonly #startTimeMs: number;
  #members: ClusterMember[];
  /** The ID of the known leader, which tests set. */
  leader: bigint | undefined = ownId;
  #hasQuorum = true;
  #raftIndex = 3;

  constructor({ dialect, name, peerUrl, clientUrl, clock }: InProcessMemberOptions) {
    this.#clock = clock;
    this.#startTimeMs = clock.wallMs();
    this.#members = [{ id: ownId, name, peerUrls: [peerUrl], clientUrls: [clientUrl] }];
    for (const request of bootstrapRequests({ dialect, name, peerUrl, clientUrl })) this.store.apply(request);
  }

  /** Removes the keys that have expired. */
  sync(): void {
    if (!this.store.hasTtlKeys) return;
    this.#raftIndex++;
    this.store.apply(Request.create({ method: "SYNC", time: nanosOf(this.#clock.wallMs()) }));
  }

  index(): number {
    return this.store.index;
  }

  raftIndex(): number {
    return this.#raftIndex;
  }

  raftTerm(): number {
    return 2;
  }

  nowMs(): number {
    return this.#clock.wallMs();
  }

  /**
   * Applies a request at once, after encoding and decoding it as a real member's log does. Rejects if the quorum is
   * lost.
   */
  propose(request: Request): Promise<V2Result> {
    if (!this.#hasQuorum) return Promise.reject(etcdError("timeout"));
    this.#raftIndex++;
    return Promise.resolve(this.store.apply(Request.decode(Request.encode(request))));
  }

  read(options: ReadOptions): V2Result {
    return this.store.read(options);
  }

  peek(path: string): NodeView | undefined {
    return this.store.peek(path);
  }

  watch(options: WatchOptions): V2Watcher | V2Failure {
    return this.store.watch(options);
  }

  members(): readonly ClusterMember[] {
    return this.#members;
  }

  leaderId(): bigint | undefined {
    return this.leader;
  }

  addMember(peerUrls: readonly string[]): Promise<ClusterMember | Exclude<MembershipOutcome, "done">> {
    if (!this.#hasQuorum) return Promise.reject(etcdError("timeout"));
    if (this.#isTaken(peerUrls, 0n)) return Promise.resolve("peerUrlExists");
    const added: ClusterMember = { id: 0x1234567890abcdefn, name: "", peerUrls, clientUrls: [] };
    this.#members = [added, ...this.#members];
    this.store.apply(recordAddedMember({ ...added, isLearner: false }));
    this.#hasQuorum = false;
    return Promise.resolve(added);
  }

  removeMember(id: bigint): Promise<MembershipOutcome> {
    if (!this.#members.some((one) => one.id === id)) return Promise.resolve("notFound");
    this.#members = this.#members.filter((one) => one.id !== id);
    for (const request of recordRemovedMember(id)) this.store.apply(request);
    return Promise.resolve("done");
  }

  updateMember(id: bigint, peerUrls: readonly string[]): Promise<MembershipOutcome> {
    if (this.#isTaken(peerUrls, id)) return Promise.resolve("peerUrlExists");
    if (!this.#members.some((one) => one.id === id)) return Promise.resolve("notFound");
    this.#members = this.#members.map((one) => (one.id === id ? { ...one, peerUrls } : one));
    this.store.apply(recordUpdatedMember({ id, peerUrls, isLearner: false }));
    return Promise.resolve("done");
  }

  storeStats(): V2Stats {
    return this.store.stats;
  }

  async *keysSnapshot(): AsyncGenerator<Uint8Array> {
    this.store.stage();
    await this.#backend.commit();
    yield* storedKeysPieces(this.#backend.view(), this.store.stats);
  }

  selfStats(): SelfStats {
    return {
      isLeader: true,
      startTimeMs: this.#startTimeMs,
      leaderStartTimeMs: this.#startTimeMs,
      recvAppendRequestCount: 0,
      sendAppendRequestCount: 0,
    };
  }

  followerStats(): readonly FollowerStats[] {
    return [];
  }

  #isTaken(peerUrls: readonly string[], except: bigint): boolean {
    return this.#members.some((one) => one.id !== except && one.peerUrls.some((url) => peerUrls.includes(url)));
  }
}

/**
 * Returns the requests that a member of the dialect applies at bootstrap. Their number determines the index of the
 * first client key.
 */
function bootstrapRequests(options: Omit<InProcessMemberOptions, "clock">): Request[] {
  const { dialect, name, peerUrl, clientUrl } = options;
  if (dialect === "2.3" || dialect === "3.4")
    return [
      recordAddedMember({ id: ownId, peerUrls: [peerUrl], isLearner: false }),
      recordAttributes({ id: ownId, name, clientUrls: [clientUrl] }),
      recordClusterVersion(`${dialect}.0`),
    ];

  const config = dialect === "0.4" ? [recordFirstClusterConfig()] : [];
  return [recordMachine({ dialect, name, peerUrl, clientUrl }), ...config];
}
