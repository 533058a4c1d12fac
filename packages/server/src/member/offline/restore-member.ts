/**
 * Creates the data directory of a member of a new cluster from a snapshot. Every initial member must restore the same
 * file with the same `initialCluster`. The bootstrap entries are already applied to the store, and the log starts after
 * them, at a Raft snapshot. A member that joins later is therefore sent the store; the log alone would not give it the
 * restored data.
 *
 * The directory is built atomically: see `new-directory.ts`.
 */

import { encodeText, etcdserverpb } from "@etcd-ts/proto";
import { ConfChangeType, type Entry, EntryType, encodeConfChange, noNode, type Snapshot } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { type Backend, type BackendPair, buckets } from "../../ports/index.ts";
import {
  bootstrapCluster,
  checkBootstrap,
  computeClusterId,
  parseInitialCluster,
  type ReadonlyMember,
} from "../../state/membership/index.ts";
import {
  bumpedRevisionMax,
  decodeRevisionKey,
  markRevision,
  readCompactRevision,
  readRevision,
  writeApplied,
  writeScheduledCompaction,
} from "../../state/mvcc/index.ts";
import { snapshotHistoryBytesMax, storedSnapshotPieces, type V2Store } from "../../state/v2/index.ts";
import { SnapshotFiles, Wal } from "../../storage/wal/index.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { confStateOf, writeConfState } from "../requests/conf-state-record.ts";
import { recordSnapshot } from "../snapshot/snapshot-inbox.ts";
import { saveWithTree } from "../snapshot/snapshotter.ts";
import { bootstrapPeers } from "../start/bootstrap-peers.ts";
import { buildDirectory } from "../start/new-directory.ts";
import type { Identity, StoragePorts } from "../start/stored-log.ts";
import { LogReplay, openClusterState, type ReplayedState } from "./log-replay.ts";

/** The ports needed to restore a member from a snapshot. */
export type RestorePorts = StoragePorts & Pick<MemberPorts, "openBackend">;

/** The configuration of the restored member, and the revision bump. */
export interface RestoreOptions
  extends Pick<
    MemberOptions,
    "name" | "dataDir" | "walDir" | "initialCluster" | "initialClusterToken" | "advertisePeerUrls"
  > {
  /**
   * The number to add to the latest revision; the sum is marked compacted. Clients that saw revisions newer than the
   * snapshot get a "compacted" error instead of stale data. 0 leaves the revisions unchanged.
   */
  readonly revisionBump: number;
  /** Makes the restore a recovery, which chooses the revision in place of `revisionBump`. It suits only one member. */
  readonly recovery?: RestoreRecovery | undefined;
  /** Checks the snapshot. Runs while the store is written, after the directory is marked as incomplete. */
  readonly verify?: (() => Promise<void>) | undefined;
  /** Adds files to the directory before it is marked as complete. Gets the revision of the restored store. */
  readonly finish?: ((revision: number) => Promise<void>) | undefined;
}

/** The steps that a recovery adds to a restore, in their order. */
export interface RestoreRecovery {
  /** Receives the members of the cluster whose data is restored, and its ID if the source has it. */
  noteSource?(members: readonly ReadonlyMember[], clusterId?: string): void;
  /** Returns the new revision for data whose last revision is `from`. */
  revisionAfter(from: number): number;
  /** Stages the records of the new cluster. */
  record(v2: V2Store, restored: { readonly from: number; readonly revision: number; readonly clusterId: bigint }): void;
}

/** Fills an empty store, leaving it without members, and resolves with its latest revision. */
export type FillStore = (backend: Backend) => Promise<number>;

/**
 * Fills an empty data directory and returns the new member and cluster IDs. If it rejects, no member can start on the
 * partial data.
 */
export async function restoreMember(
  ports: RestorePorts,
  options: RestoreOptions,
  content: AsyncIterable<BackendPair> | FillStore,
): Promise<Identity> {
  const cluster = parseInitialCluster(options.initialCluster);
  if (!cluster.ok) throw new Error(cluster.error);
  const problem = checkBootstrap(cluster.value, options);
  if (problem !== undefined) throw new Error(problem);
  const bootstrap = bootstrapCluster(cluster.value, options.initialClusterToken);
  if (!bootstrap.ok) throw new Error(bootstrap.error);
  const { clusterId, members } = bootstrap.value;
  const self = members.find(({ name }) => name === options.name);
  assert(self !== undefined, "a checked initial cluster contains this member");
  const identity = { memberId: self.id, clusterId };

  const { revisionBump, recovery, verify } = options;
  checkBump(0, revisionBump);

  const paths = memberPaths(options);
  await buildDirectory(ports.disk, options, async () => {
    const backend = ports.openBackend(paths.store);
    try {
      const [verified, filled] = await Promise.allSettled([
        verify?.(),
        fillStore(backend, { content, members, clusterId, revisionBump, recovery }),
      ]);

      // Report a checksum mismatch first, because it explains any other failure.
      if (verified.status === "rejected") throw verified.reason;
      if (filled.status === "rejected") throw filled.reason;

      // Go's tools and releases up to 1.3 restore the same file without its v2 data. Their members must not form one
      // cluster with this one, in which the v2 keys and users would differ from member to member.
      const { metadata, hasV2FromFile } = filled.value;
      if (hasV2FromFile && members.length > 1) identity.clusterId = computeClusterId([clusterId]);

      await createLog(ports, { options, identity, metadata, backend });
      await options.finish?.(readRevision(backend));
    } finally {
      await backend.close();
    }
  });
  return identity;
}

interface LogStart {
  readonly options: RestoreOptions;
  readonly identity: Identity;
  readonly metadata: Snapshot["metadata"];
  readonly backend: Backend;
}

/** Creates a WAL that starts at a Raft snapshot of the committed store. */
async function createLog(ports: RestorePorts, { options, identity, metadata, backend }: LogStart): Promise<void> {
  const paths = memberPaths(options);
  const files = new SnapshotFiles(ports, { dir: paths.snapshots });
  const owner = etcdserverpb.Metadata.encode({ nodeId: identity.memberId, clusterId: identity.clusterId });
  const wal = await Wal.create(ports, { dir: paths.wal, metadata: owner });
  const hardState = { term: metadata.term, vote: noNode, commit: metadata.index };
  await recordSnapshot({ wal, files }, { metadata, data: new Uint8Array(0) }, hardState).finally(() => wal.close());

  const view = backend.view();
  const tree = storedSnapshotPieces(view, { historyBytesMax: snapshotHistoryBytesMax });
  await saveWithTree({ files, log: ports.log }, metadata, tree).finally(() => view.close());
}

function checkBump(revision: number, revisionBump: number): void {
  if (revision + revisionBump <= bumpedRevisionMax) return;
  throw new Error(
    `--bump-revision is too large: the snapshot's revision plus the bump must not exceed ${bumpedRevisionMax}, ` +
      "because revisions end at 2^53 - 1. Choose a smaller bump",
  );
}

interface StoreContent extends Pick<RestoreOptions, "revisionBump" | "recovery"> {
  readonly clusterId: bigint;
  readonly content: AsyncIterable<BackendPair> | FillStore;
  readonly members: readonly ReadonlyMember[];
}

/** Fills and commits the store. Returns its log position, and whether the pairs of a file included v2 data. */
async function fillStore(backend: Backend, { content, members, clusterId, revisionBump, recovery }: StoreContent) {
  const newest = { revision: 0 };
  if (typeof content === "function") newest.revision = await content(backend);
  else await backend.replace(revisionBump === 0 ? content : noting(content, newest));

  const from = Math.max(newest.revision, readCompactRevision(backend));
  const revision = recovery?.revisionAfter(from) ?? bumpedRevision(backend, { from: newest.revision, revisionBump });
  if (revisionBump > 0) {
    markRevision(backend, revision);
    writeScheduledCompaction(backend, revision);
  }

  const hasV2 = backend.slice(buckets.v2, { start: new Uint8Array(0), limit: 1 }).length > 0;
  const state = openClusterState(backend);
  const metadata = stageBootstrap(backend, state, members);
  recovery?.record(state.v2, { from, revision, clusterId });
  await backend.commit();
  return { metadata, hasV2FromFile: hasV2 && typeof content !== "function" };
}

/**
 * Stages the state that applying the bootstrap entries would produce, and returns the Raft snapshot that replaces those
 * entries.
 */
function stageBootstrap(
  backend: Backend,
  state: ReplayedState,
  bootstrapMembers: readonly ReadonlyMember[],
): Snapshot["metadata"] {
  const term = 1;
  const entries = bootstrapPeers(bootstrapMembers, {}).map(({ id, context }, at): Entry => {
    const data = encodeConfChange({ id: 0n, type: ConfChangeType.addNode, nodeId: id, context });
    return { term, index: at + 1, type: EntryType.confChange, data };
  });

  new LogReplay(state).apply(entries);
  const confState = confStateOf(state.membership);
  assert(confState.voters.length === entries.length, "the initial members do not contradict each other");

  const metadata = { index: bootstrapMembers.length, term, confState };
  writeConfState(backend, confState);
  writeApplied(backend, metadata);
  return metadata;
}

/** Returns the revision after `--bump-revision`. Another member may have been restored with Go's tool. */
function bumpedRevision(
  backend: Backend,
  { from, revisionBump }: { readonly from: number; readonly revisionBump: number },
): number {
  const finished = backend.get(buckets.meta, encodeText("finishedCompactRev"));
  const compacted = finished === undefined ? 0 : decodeRevisionKey(finished).main;

  // Bump from the revision of the last record, as Go etcd's etcdutl does. If the result would not exceed the compacted
  // revision, bump from the compacted revision instead.
  const base = from + revisionBump > compacted ? from : compacted;
  if (revisionBump > 0) checkBump(base, revisionBump);
  return base + revisionBump;
}

/** Passes the key-value pairs through and records the highest revision in `newest`. */
async function* noting(content: AsyncIterable<BackendPair>, newest: { revision: number }): AsyncGenerator<BackendPair> {
  for await (const pair of content) {
    if (pair.bucket === buckets.key) newest.revision = Math.max(newest.revision, decodeRevisionKey(pair.key).main);
    yield pair;
  }
}
