/** Creates and wires the components of a member whose log is a journal in a database. */

import { encodeText } from "@etcd-ts/proto";
import { type BasicStatus, emptyConfState, noNode, Role } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { waitMs, within } from "../../lib/wait.ts";
import {
  type CreateReplication,
  catchUp,
  decodeContent,
  type MemberCore,
  type Replication,
  reloadState,
  requestTimeoutMs,
  StoreContentError,
} from "../../member/index.ts";
import type { OpenDigest } from "../../ports/index.ts";
import { digestPrefix, type TokenDigests } from "../../state/auth/index.ts";
import { sha256 } from "./batch.ts";
import { Checkpointer } from "./checkpointer.ts";
import { readChunks } from "./checkpoints.ts";
import { type JournalDatabase, JournalError, type JournalHead } from "./database.ts";
import { EmbeddedDuties, type EmbeddedSettings } from "./embedded-duties.ts";
import { JournalCluster, releaseIn } from "./journal-cluster.ts";
import { JournalLog } from "./journal-log.ts";
import { declareJournalGauges, declareJournalMetrics, type JournalMetrics } from "./journal-metrics.ts";
import type { LiveMembership } from "./live-membership.ts";
import { LiveServers } from "./live-servers.ts";
import { livenessMs } from "./liveness.ts";
import type { SurvivedLosses } from "./lost-entries.ts";
import { Mailbox } from "./mailbox.ts";
import { readPosition } from "./position-record.ts";
import { requireRevision } from "./require-revision.ts";

const startPollMs = 5;

/** The opened journal, and the settings that only a journal server has. */
export interface JournalResources {
  readonly database: JournalDatabase;
  readonly openDigest: OpenDigest;
  /** The journal head as it was read at startup. */
  readonly head: JournalHead;
  readonly membership: LiveMembership;
  /** The minimum time between two checkpoints. */
  readonly checkpointIntervalMs: number;
  readonly survivedLosses: SurvivedLosses;
  readonly embedded?: EmbeddedSettings | undefined;
}

/** The components that use the journal to work with other servers. */
interface Peers {
  readonly servers: LiveServers;
  readonly mailbox: Mailbox;
  readonly cluster: JournalCluster;
  readonly checkpointer: Checkpointer;
  readonly duties: EmbeddedDuties | undefined;
}

interface JournalParts extends JournalResources {
  readonly core: MemberCore;
  readonly metrics: JournalMetrics;
  readonly journal: JournalLog;
}

/** Returns the function that creates the replication components of a journal server. */
export function journalReplication(resources: JournalResources): CreateReplication {
  return (local) => {
    const inputs = { ...resources, local, metrics: declareJournalMetrics(local.ports.metrics) };
    let peers: Peers;
    const journal = new JournalLog({
      ...inputs,
      others: () => peers.servers.others,
      awaitsResponse: () => peers.mailbox.awaitsResponse,
      pulse: () => peers.servers.pulse(),
      onMessage: (data) => peers.mailbox.receive(data),
    });
    return {
      replicatedLog: journal,
      network: { releaseOf: (id) => releaseIn(peers.servers.others.get(id)) },
      applyConfChange: () => {
        throw new Error("a journal contains no membership changes");
      },
      onApplied: () => {},
      readEarlier: (wanted) => journal.readEarlier(wanted),
      connect: (core) => {
        const parts = { ...inputs, core, journal };
        core.requests.applier.startAt(readPosition(core.state.backend)?.index ?? 0, emptyConfState());
        peers = createPeers(parts);
        return connect({ ...parts, ...peers });
      },
    };
  };
}

function createPeers(parts: JournalParts): Peers {
  const { core, database, journal, membership } = parts;
  const { ports, options, memberId } = core.local;
  const { clock, random } = ports;
  const mailbox: Mailbox = new Mailbox({
    memberId,
    clock,
    random,
    timeoutMs: livenessMs(options),
    send: (data, role) => journal.send(data, role),
    onRequest: (request) => cluster.answer(request),
    onAnnouncement: (from, body) => servers.onAnnouncement(from, body),
  });
  const servers = new LiveServers({
    core,
    database,
    journal,
    membership,
    session: random.uint64(),
    ttlMs: livenessMs(options),
    announce: (body) => mailbox.announce(body),
    onClockStep: () => duties?.onReportedClockStep(),
  });
  const checkpointer = new Checkpointer({
    local: core.local,
    database,
    journal,
    servers,
    written: parts.metrics.checkpointsWritten,
    intervalMs: parts.checkpointIntervalMs,
  });
  const duties: EmbeddedDuties | undefined =
    parts.embedded && new EmbeddedDuties({ ...parts, ...parts.embedded, servers, checkpointer });

  const timeoutMs = requestTimeoutMs(options);
  const tokenDigests = createTokenDigests(parts.openDigest);
  const cluster = new JournalCluster({ core, ports, journal, servers, mailbox, tokenDigests, duties, timeoutMs });
  return { mailbox, servers, cluster, checkpointer, duties };
}

function connect(parts: JournalParts & Peers): Replication {
  const { core, database, journal, servers, mailbox, cluster, checkpointer } = parts;
  const { ports, events } = core.local;
  declareJournalGauges(ports.metrics, {
    head: () => journal.head,
    isWritable: () => journal.isWritable,
    serverCount: () => core.state.membership.members.length,
  });
  events.leaderChanged.subscribe(() => mailbox.failAll("the leader has changed"));
  events.backendCommitted.subscribe(() => {
    if (journal.applyLag > 0) journal.poll();
  });
  events.failed.subscribe(() => servers.stop());
  return {
    cluster,
    peerHashes: cluster.peerHashes,
    installSnapshot: () => loadCheckpoint(parts),
    status: () => statusOf(core, journal),
    start: () => {
      journal.poll();
      // Read the journal before the first heartbeat, so that this server can claim a vacant term, and so that a
      // diverged clone fails before it displaces another server.
      void journal.verified.then(() => servers.beat());
    },
    publish: (clientUrls) => publish({ ...parts, clientUrls }),
    tick: () => {
      if (core.local.lifetime.failure === undefined) checkpointer.tick();
    },
    stop: async () => {
      cluster.stop();
      if (core.local.lifetime.failure === undefined) await leave(parts);
      servers.stop();
      journal.stop();
      mailbox.failAll("this server has stopped");
      await database.close();
      await Promise.all([journal.idle(), checkpointer.idle()]);
    },
    close: async () => {},
  };
}

function statusOf({ local, leader, requests }: MemberCore, journal: JournalLog): BasicStatus {
  const role = leader.isSelf ? Role.leader : Role.follower;
  const indexes = { commit: journal.committedIndex, applied: requests.appliedIndex };
  return {
    id: local.memberId,
    leader: leader.id,
    term: leader.term,
    role,
    ...indexes,
    vote: noNode,
    transferee: noNode,
  };
}

/**
 * Waits for a leader and the cluster version, lists this server as a member, and applies everything up to that point.
 */
async function publish(parts: JournalParts & Peers & { readonly clientUrls: readonly string[] }) {
  const { core, journal, servers, clientUrls } = parts;
  const { ports, options, lifetime } = core.local;
  while (!lifetime.isOver) {
    const isReady = core.leader.id !== 0n && core.state.membership.clusterVersion !== undefined;
    if (isReady && (await servers.publish(clientUrls))) {
      await flushed(parts);
      if ((await catchUp(core.requests)) === undefined && (await parts.duties?.prepare()) !== false) return;
    }
    await waitMs(ports.clock, isReady || !journal.leader.isCurrent ? options.heartbeatMs / 4 : startPollMs);
  }

  throw core.local.lifetime.failure ?? new Error("the server stopped before it had caught up with the journal");
}

/**
 * Notifies the other servers that this one is shutting down. It waits for the database for at most three election
 * timeouts.
 */
async function leave(parts: JournalParts & Peers): Promise<void> {
  const { ports, options } = parts.core.local;
  await within(ports.clock, options.electionMs, parts.servers.leave());
  await flushed(parts);

  const timers = parts.duties?.timers;
  if (timers !== undefined) await within(ports.clock, options.electionMs, timers.flush());
}

/** Resolves when this server's messages have been appended, or after an election timeout. */
async function flushed({ core, journal }: JournalParts): Promise<void> {
  const { clock } = core.local.ports;
  const deadlineMs = clock.nowMs() + core.local.options.electionMs;
  while (!journal.isFlushed && clock.nowMs() < deadlineMs) await waitMs(clock, startPollMs);
}

/** Replaces the state with the checkpoint that the journal's head names. If it rejects, the state is unchanged. */
async function loadCheckpoint(parts: JournalParts): Promise<void> {
  const { core, database, journal, metrics } = parts;
  const { ports, state, counters } = core.local;
  const { applier } = core.requests;
  const { checkpoint } = journal.head;
  assert(checkpoint !== undefined, "a trimmed journal has a checkpoint");

  const { index, sizeBytes } = checkpoint;
  ports.log.info("loading checkpoint", { index, bytes: sizeBytes, "applied-index": applier.appliedIndex });
  counters.snapshotApplying.inc();

  try {
    const content = decodeContent(readChunks(database, checkpoint));
    await state.backend.replace(requireRevision(content, state.store.currentRevision), () => {
      reloadState(state);
      applier.startAt(index, emptyConfState());
    });
  } catch (error) {
    if (!(error instanceof StoreContentError)) throw error;
    throw new JournalError(
      `the checkpoint in the journal at ${database.location} is corrupt: ${error.message}. ` +
        "Save a snapshot from a running server and restore it to a new journal",
    );
  } finally {
    counters.snapshotApplying.dec();
  }

  assert(readPosition(state.backend)?.index === index, "a checkpoint contains its own position");
  core.local.backendQuota.usage.reload();
  metrics.checkpointsLoaded.inc();
  core.requests.reads.release(index);
}

/** The maximum number of cached token digests. Every request with a token needs that token's digest. */
const cachedDigestsMax = 10_000;

/**
 * Returns the digests that keep simple tokens out of the journal's tables: a login's entry carries only the SHA-256 of
 * the token's random part.
 */
function createTokenDigests(openDigest: OpenDigest): TokenDigests {
  const cache = new Map<string, string>();
  return {
    of(secret) {
      let digest = cache.get(secret);
      if (digest !== undefined) return digest;
      digest = digestPrefix + btoa(String.fromCharCode(...sha256(openDigest, encodeText(secret))));
      if (cache.size >= cachedDigestsMax) cache.clear();
      cache.set(secret, digest);
      return digest;
    },
  };
}
