/**
 * Starts a member on a journal: locks the data directory, opens or creates the journal, checks that the two belong
 * together, and opens the store. Catching up, from a checkpoint if necessary, is part of running. On failure it closes
 * what it opened.
 */

import { waitMs } from "../../lib/wait.ts";
import {
  type CreateMember,
  type Identity,
  journalMarkerPath,
  type LocalPorts,
  type Member,
  type MemberOptions,
  memberPaths,
  openState,
  RequestIds,
  refuseIncomplete,
  requestTimeoutMs,
  type StateSource,
  whenFree,
} from "../../member/index.ts";
import {
  type Backend,
  type Disk,
  type OpenDigest,
  type Random,
  readTextFile,
  replaceTextFile,
  StoreCorruptionError,
} from "../../ports/index.ts";
import { formatId, parseId } from "../../state/membership/index.ts";
import { initialHash } from "./batch.ts";
import { type JournalDatabase, JournalError, type JournalHead, JournalUnavailableError } from "./database.ts";
import type { EmbeddedSettings } from "./embedded-duties.ts";
import { checkHead } from "./head-check.ts";
import { journalReplication } from "./journal-replication.ts";
import { LiveMembership } from "./live-membership.ts";
import { acceptLoss, StaleStoreError, type SurvivedLosses } from "./lost-entries.ts";

const connectRetryMs = 500;

/** The journal of a member, and its failure callback. */
export interface JournalStart {
  /** The journal's database. The member closes it, even if startup fails. */
  readonly database: JournalDatabase;
  readonly openDigest: OpenDigest;
  /** The minimum time between two checkpoints. */
  readonly checkpointIntervalMs: number;
  /** The compaction policy to use if this server creates the journal, or if one with a default policy did. */
  readonly defaultCompaction?: MemberOptions["autoCompaction"] | undefined;
  readonly embedded?: EmbeddedSettings | undefined;
  /**
   * Called in place of `onFatal` if the member can go on after lost entries. The caller must stop it, which empties its
   * store, and start it again. If absent, every loss is fatal.
   */
  readonly onStale?: (() => void) | undefined;
  onFatal(error: Error): void;
}

type Starting = JournalStart & { readonly ports: LocalPorts; readonly options: MemberOptions };

/** Returns a random member or cluster ID, which is never 0. */
export function randomId(random: Random): bigint {
  return random.uint64() || 1n;
}

/**
 * Starts a journal server's member. Resolves once it is running, without waiting for it to catch up (see
 * `Member.published`).
 */
export async function startJournalServer<Created extends Member>(
  ports: LocalPorts,
  options: MemberOptions,
  { create, ...start }: JournalStart & { readonly create: CreateMember<Created> },
): Promise<Created> {
  const { disk, clock, random, log } = ports;
  const { database } = start;
  const onFatal = (error: Error) => (error instanceof StaleStoreError ? start.onStale?.() : start.onFatal(error));
  const starting = { ...start, ports, options };
  await refuseIncomplete(disk, options.dataDir);
  await disk.mkdir(memberPaths(options).member);

  const lock = await whenFree(ports, options.dataDir, () => disk.lockDirectory(options.dataDir));
  try {
    const kept = await readIdentity(disk, options);
    const head = await whenAvailable(starting, () => openJournal(starting, kept));
    const identity = kept ?? { clusterId: head.clusterId, memberId: randomId(random) };
    if (kept === undefined) await writeIdentity(disk, { ...options, ...identity });

    let member: Created | undefined;
    const headers = { identity, term: () => member?.term ?? 0, leaderId: () => member?.leaderId ?? 0n };
    const { state, membership } = await openCache(starting, headers);
    log.info("starting journal server", {
      journal: database.location,
      "local-member-id": formatId(identity.memberId),
      "cluster-id": formatId(identity.clusterId),
      "applied-index": state.store.appliedIndex,
      "last-index": head.index,
    });

    // etcd's request IDs have only 16 bits of the member ID, too few for many servers, so start from 56 random bits.
    const ids = new RequestIds({ memberId: random.uint64(), wallMs: clock.wallMs() + random.below(2 ** 32) * 128 });
    const autoCompaction = (head.compactsByDefault && start.defaultCompaction) ?? options.autoCompaction;
    const release = async () => {
      try {
        if (member?.failure instanceof StaleStoreError) await emptyCache(starting);
      } finally {
        await lock.release();
      }
    };

    member = create(
      {
        ports,
        options: { ...options, autoCompaction },
        identity,
        lock: { release },
        state,
        ids,
        onFatal,
        onRemoved: () => {},
      },
      journalReplication({ ...start, head, membership, survivedLosses: survivedLossesOf(start) }),
    );
    member.run();
    return member;
  } catch (error) {
    await database.close();
    await lock.release();
    throw error;
  }
}

function survivedLossesOf({ onStale, embedded }: JournalStart): SurvivedLosses {
  if (onStale === undefined) return "none";
  return embedded?.acceptsLoss ? "all" : "harmless";
}

/** Retries a database operation for a few seconds, because the database may be starting together with this server. */
async function whenAvailable<T>({ ports: { clock, log }, options, database }: Starting, attempt: () => Promise<T>) {
  const deadlineMs = clock.nowMs() + requestTimeoutMs(options);
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof JournalUnavailableError)) throw error;
      if (clock.nowMs() >= deadlineMs) {
        const advice = `Check ${database.setting}, and that the database is running`;
        throw new JournalError(`cannot open the journal at ${database.location}: ${error.message}. ${advice}`);
      }
      if (isFirst) log.warn("waiting for the journal", { journal: database.location, error: error.message });
      await waitMs(clock, connectRetryMs);
    }
  }
}

/** Returns the journal's head. Only a server of a new cluster, with an empty data directory, creates a journal. */
async function openJournal(starting: Starting, kept: Identity | undefined): Promise<JournalHead> {
  const { database, openDigest, ports, options } = starting;
  const { location, setting } = database;
  let head = await database.open();
  if (head === undefined && kept === undefined) {
    if (options.initialClusterState === "existing") {
      throw new JournalError(
        `there is no journal at ${location}, but --initial-cluster-state is "existing". ` +
          `Check ${setting}, or restore the database. To bootstrap a new cluster there, use "new"`,
      );
    }

    const clusterId = randomId(ports.random);
    const initial = { clusterId, hash: initialHash(openDigest, clusterId), stopReason: undefined };
    await database.create(starting.defaultCompaction === undefined ? initial : { ...initial, compactsByDefault: true });
    head = await database.open();
    if (head?.clusterId === clusterId) ports.log.info("created a new journal", { journal: location });
  }

  if (head === undefined) {
    throw new JournalError(
      `there is no journal at ${location}, but the data directory ${options.dataDir} has been used with one. ` +
        `Check ${setting}. If the database is lost, keep this directory: it may be the only copy of the data`,
    );
  }

  const { clusterId } = kept ?? head;
  if (survivedLossesOf(starting) === "all" && clusterId === head.clusterId) head = await acceptLoss(database, head);
  checkHead(head, { clusterId, database });
  return head;
}

/** Opens the store and the state in it. A corrupt store is deleted, since the journal can rebuild it. */
async function openCache({ ports, options }: Starting, headers: Omit<StateSource, "backend">) {
  const path = memberPaths(options).store;
  for (let isRetry = false; ; isRetry = true) {
    let backend: Backend | undefined;
    try {
      backend = ports.openBackend(path);
      const membership = new LiveMembership({ backend });
      return { membership, state: openState(ports, options, { ...headers, backend, membership }) };
    } catch (error) {
      await backend?.close().catch(() => {});
      if (isRetry || !(error instanceof StoreCorruptionError)) throw error;
      ports.log.warn("the local store is corrupt; rebuilding it from the journal", { path });
      await ports.disk.remove(path);
    }
  }
}

/** Deletes the content of a store that is closed. */
async function emptyCache({ ports, options }: Starting): Promise<void> {
  async function* nothing() {}

  const backend = ports.openBackend(memberPaths(options).store);
  await backend.replace(nothing()).finally(() => backend.close());
}

type Directory = Pick<MemberOptions, "dataDir" | "walDir">;

/**
 * Returns the identity of the server that used the directory, or undefined if none has. Throws if it holds a Raft
 * member's data.
 */
async function readIdentity(disk: Disk, options: Directory): Promise<Identity | undefined> {
  const path = journalMarkerPath(options);
  const text = await readTextFile(disk, path);
  if (text === undefined) return void (await refuseRaftDirectory(disk, options));
  const [, cluster = "", member = ""] = /^cluster (\w+)\nmember (\w+)\n$/.exec(text) ?? [];
  const clusterId = parseId(cluster);
  const memberId = parseId(member);
  if (clusterId !== undefined && memberId !== undefined) return { clusterId, memberId };
  throw new Error(`${path} is corrupt: delete the data directory ${options.dataDir}, which is only a cache`);
}

async function refuseRaftDirectory(disk: Disk, options: Directory): Promise<void> {
  const { wal, snapshots, store } = memberPaths(options);
  for (const path of [wal, snapshots, store]) {
    if ((await disk.stat(path)) === undefined) continue;
    throw new Error(
      `the data directory ${options.dataDir} belongs to a Raft member (it has ${path}): ` +
        'use an empty directory with --journal-url. To move its data to a journal, run "etcdctl snapshot save", ' +
        'then "etcdutl snapshot restore FILE --journal-url URL"',
    );
  }
}

/**
 * Writes the file `member/journal` atomically and durably, before the store is created. It holds the server's ID, and
 * keeps the directory from being used with another journal, or with Raft.
 */
async function writeIdentity(disk: Disk, options: Directory & Identity): Promise<void> {
  const path = journalMarkerPath(options);
  const text = `cluster ${formatId(options.clusterId)}\nmember ${formatId(options.memberId)}\n`;
  await replaceTextFile(disk, { path, text });
}
