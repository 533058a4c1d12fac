/**
 * Starts a server: a member, its listeners and its services. The startup order is: open the peer listeners, start the
 * member, publish its attributes, open the client listeners. Clients are therefore served only by a member that has
 * joined and caught up. Shutdown is in reverse order. The exception is a restarted member that finds no leader: see
 * `member/cluster/isolation.ts`.
 */

import type { ByteStream } from "@etcd-ts/wire";
import {
  absolutePath,
  BcryptPasswords,
  declareCommitTimes,
  LmdbBackend,
  type openArchive,
  openWitnessStore,
  PasswordChecks,
  type runProgram,
  TlsStatus,
} from "../../adapters/index.ts";
import { MachineMonitor } from "../../api/legacy/index.ts";
import { declareVersionMetrics } from "../../api/ops/index.ts";
import { createV2Auth, createV2Member } from "../../api/v2/index.ts";
import { relaySearch } from "../../api/v3/index.ts";
import { isLegacy, reportedVersions, type ServerConfig } from "../../config/index.ts";
import type { FullMemberPorts } from "../../features/index.ts";
import { type FullMember, startMember } from "../../features/index.ts";
import { Joining, type JoiningOptions, PeerAuth } from "../../features/joining/index.ts";
import type { MemberOptions, MemberPorts } from "../../member/index.ts";
import type { Clock, Passwords, TokenSigner } from "../../ports/index.ts";
import { ClientServer } from "../client/client-server.ts";
import { type AdjustableLogger, createOpsOptions, type ReadableMetrics } from "../client/ops-options.ts";
import { openTokenSigner } from "../client/token-signer.ts";
import { listenWhileWaiting } from "../client/waiting-listeners.ts";
import { discoveryPorts } from "../peer/discovery-ports.ts";
import { createPeerPages } from "../peer/peer-pages.ts";
import { PeerServer, type PeerSide } from "../peer/peer-server.ts";
import { initialDataOf } from "./initial-data-of.ts";
import { type JournalPlace, noPeers, startOnJournal } from "./journal-server.ts";
import { recordLegacyMachine } from "./legacy-machine-record.ts";
import { ListenerOpening } from "./listener-opening.ts";
import { localFacts } from "./local-facts.ts";
import { type Audit, openAudit } from "./open-audit.ts";
import { openBackup } from "./open-backup.ts";
import { openInitialRoot } from "./open-initial-root.ts";
import { replicaSourceOf } from "./replica-source-of.ts";
import type { EndedStart, Running } from "./run-server.ts";
import { logServing } from "./server-log.ts";

/** Configuration, dependencies and lifecycle callbacks of a server. */
export interface ServerParts {
  readonly config: ServerConfig;
  readonly ports: Omit<MemberPorts, "openBackend" | "openNetwork" | "peerClient">;
  readonly log: AdjustableLogger;
  readonly metrics: ReadableMetrics;
  /** Set for an embedded member. If omitted, the member owns the process and listens on its configured peer URLs. */
  readonly place?: ServerPlace;
  /** The runtime version, reported in `etcd_server_go_version`. */
  readonly runtime: string;
  /** The etcd-ts version of this program, if it is known. */
  readonly ownVersion?: string;
  /** Called on a fatal error. The caller must stop the server and report the error. */
  onFatal(error: Error): void;
}

/** Overrides for a member that is embedded in another program, or simulated. */
export interface ServerPlace {
  readonly peers: PeerSide;
  /** Opens the member's backend. If omitted, the backend is LMDB on disk. */
  readonly openBackend?: MemberPorts["openBackend"];
  readonly walTuning?: MemberOptions["walTuning"];
  /** The clock for client connections, which may differ from the member's. */
  readonly connectionClock: Clock;
  /** A promise whose rejection cancels the start while the member waits for a quorum. */
  readonly cancelled?: Promise<never>;
  readonly journal?: JournalPlace | undefined;
  readonly openArchive?: typeof openArchive;
  /** Runs the `etcdutl snapshot restore` of the chart's `restore.url`. */
  readonly runProgram?: typeof runProgram;
  /** Returns the ports that the member gets in place of `ports`. */
  adaptPorts?(ports: FullMemberPorts): FullMemberPorts;
  /** Called before the member starts, which may have to wait. */
  onJoining?(joining: Joining<FullMemberPorts, FullMember>): void;
  /** Takes the place of `startMember`. A member on Raft runs from then on, a few disk operations before `onMember`. */
  readonly startMember?: typeof startMember;
  /** Called when the member has started, before it looks for a leader. */
  onMember?(member: FullMember): void;
  /** Called when the client port exists, before it opens. */
  onClientPort?(port: ClientPort): void;
}

/** The client port of a server that may still be starting. */
export interface ClientPort extends Pick<RunningServer, "accept"> {
  isOpen(): boolean;
}

/** A server that serves clients until it is stopped. */
export interface RunningServer extends Running {
  readonly member: FullMember;
  /** Serves an in-process client over this stream. */
  accept(stream: ByteStream): void;
  /** Bound client addresses, in the order of `--listen-client-urls`. */
  readonly clientAddresses: readonly string[];
  /** Whether it also serves the ports of etcd 0.4. */
  readonly hasLegacyPorts: boolean;
}

/**
 * Limits of the queue of v2 password checks. Anyone can send a password with any v2 request, so these checks have their
 * own queue and cannot delay v3 logins.
 */
const v2Line = { runningMax: 2, waitingMax: 64 };

/** Reports that a member was removed or needs a restart. `isEnding` is true before `ended` resolves. */
interface MemberEnd extends Pick<Running, "ended"> {
  readonly isEnding: boolean;
}

/** A server whose member has started, and whose client listeners are not open yet. */
interface AssembledServer extends ReturnType<typeof createApis> {
  readonly member: FullMember;
  readonly end: MemberEnd;
  readonly peers: PeerSide;
  readonly listeners: ListenerOpening;
  /** Keeps the cluster at its active size; only for etcd 0.4. */
  readonly machineMonitor: MachineMonitor | undefined;
  readonly audit: Audit | undefined;
}

/** Starts a server. If a component fails to start, closes everything and rejects. */
export async function startServer(parts: ServerParts): Promise<RunningServer | EndedStart> {
  const { config, ports, log } = parts;
  // The container image keeps its data there, and any argument replaces the flag that says so.
  const mayMissData = config.isDataDirDefault && config.journal === undefined && parts.place === undefined;
  if (mayMissData && !(await ports.disk.stat(`${config.dataDir}/member`)) && (await ports.disk.stat("data/member")))
    throw new Error(
      `./data has a member's data, but the default data directory ${config.dataDir} has none: ` +
        `pass --data-dir=data to serve that data, or --data-dir=${config.dataDir} to start without it`,
    );

  const audit = openAudit(config, ports);
  const server = await assembleServer(parts, audit).catch(async (error: Error) => {
    await audit?.close();
    throw error;
  });

  const { member, end, clients, listeners } = server;
  const accept = (stream: ByteStream) => clients.accept(stream);
  const stop = (graceMs: number) => stopServer(server, parts, graceMs);
  parts.place?.onClientPort?.({ accept, isOpen: () => listeners.isOpen });

  const failure = await openToClients(server, parts).catch((error: Error) => error);
  if (failure !== undefined || end.isEnding) {
    await listeners.giveUp();
    await stop(0);
    // The start of a member that is ending may fail for that reason alone.
    if (failure !== undefined && !end.isEnding) throw failure;
    return { ending: await end.ended, peerUrls: peerUrlsOfOthers(member) };
  }

  for (const [i, address] of clients.addresses.entries()) logServing(log, config.listenClientUrls[i]!, address);
  log.info("ready to serve client requests", { "client-urls": clients.addresses });
  return {
    member,
    clientAddresses: clients.addresses,
    hasLegacyPorts: clients.hasLegacyPorts,
    accept,
    ended: end.ended,
    stop,
  };
}

/** Opens the peer listeners, starts the member, and creates its APIs. */
async function assembleServer(parts: ServerParts, audit: Audit | undefined): Promise<AssembledServer> {
  const { config, ports, metrics } = parts;
  const signer = await openTokenSigner(config, ports);
  const tlsStatus = new TlsStatus(metrics);
  const passwords = new PasswordChecks(new BcryptPasswords({ cost: config.bcryptCost }));
  const peers =
    parts.place?.peers ??
    (config.journal === undefined ? await PeerServer.open({ config, tlsStatus, ...ports }) : noPeers);

  const options = { ...memberOptions(config), ownVersion: parts.ownVersion, walTuning: parts.place?.walTuning ?? {} };
  const { member, end, joining } = await startMemberBehind(peers, { ...parts, passwords, options });
  audit?.observe(member);
  parts.place?.onMember?.(member);
  joining?.run(member);

  const apis = createApis(member, { ...parts, peers, passwords, signer, tlsStatus, audit });
  member.doctor.addFacts(() => ({ trust: tlsStatus.trust(), lastWriteMs: joining?.lastWriteMs ?? 0 }));

  const isReached = (id: bigint) => peers.reaches(id);
  const machineMonitor =
    config.compat === "0.4" ? new MachineMonitor({ ...ports, member: apis.v2.member, isReached }) : undefined;
  const listeners = new ListenerOpening(member, apis.clients, {
    becomesStandby: isLegacy(config.compat),
    waiting: joining?.waiting,
  });
  return { ...apis, member, end, peers, listeners, machineMonitor, audit };
}

/** Publishes the member and opens the client listeners, unless the member ends first. */
async function openToClients(server: AssembledServer, parts: ServerParts): Promise<void> {
  const { member, end, clients, listeners } = server;
  const { config, ports } = parts;
  declareVersions(member, parts);
  await Promise.race([publish(member, parts), end.ended, listeners.openWhenIsolated()]);
  if (end.isEnding) return;

  // An operator may need the client port to end a pause of writes.
  const recording = recordLegacyMachine(member, { config, ...ports });
  if (member.writePause === undefined) await recording;

  const { dashboard, access } = clients;
  const pages = { ...server.v2, ops: server.opsFor(config.compat), release: member.options.version, dashboard, access };
  server.peers.showPages(createPeerPages(config, pages));
  await listeners.open();
  server.machineMonitor?.start();
}

/** Shuts down gracefully. In-flight requests get `graceMs` to finish. */
async function stopServer(server: AssembledServer, { config, log }: ServerParts, graceMs: number): Promise<void> {
  const identity = { name: config.name, "data-dir": config.dataDir };
  log.info("closing etcd server", identity);

  try {
    server.machineMonitor?.stop();
    await server.member.handOver();
    await server.listeners.close(graceMs);
    await server.member.stop();
    await server.peers.close();
  } finally {
    await server.audit?.close();
  }
  log.info("closed etcd server", identity);
}

interface ApiParts extends ServerParts {
  readonly peers: PeerSide;
  readonly passwords: Passwords;
  readonly signer: TokenSigner | undefined;
  readonly tlsStatus: TlsStatus;
  readonly audit: Audit | undefined;
}

/** Creates the client APIs of a member, without listening yet. */
function createApis(member: FullMember, parts: ApiParts) {
  const { config, ports, log, metrics, peers, passwords, signer, tlsStatus, audit } = parts;
  const certificates = { trustsCertificates: config.clientTls.clientCertAuth, usesSpiffe: config.clientCertSpiffe };
  const v2Member = createV2Member(member, { clock: ports.clock, stats: peers.stats, isExact: config.isExact });
  const isClosed = () => member.auth.store.isEnabled && !config.unsafeAuthV3Only;
  const v2Auth = createV2Auth(v2Member, {
    isClosed,
    passwords: new PasswordChecks(passwords, v2Line),
    ...certificates,
  });
  const v2 = { member: v2Member, auth: v2Auth };
  const opsFor = createOpsOptions(
    { metrics, log, enablePprof: config.enablePprof, auditFailure: audit?.failure },
    member,
  );

  const { relay } = member.cluster;
  const searchAudit = relay === undefined ? audit?.search : relaySearch({ member, relay, searchOwn: audit?.search });

  const login = { ...ports, passwords, signer, ...certificates };
  const clientPorts = { ...ports, metrics, clock: parts.place?.connectionClock ?? ports.clock };
  const apis = { login, v2, opsFor, tlsStatus, searchAudit, auditFailure: audit?.failure };
  const clients = new ClientServer({ config, ports: clientPorts, member, peers: peers.client, ...apis });

  const accessWarnings = () => clients.access.warnings();
  member.doctor.addFacts(() => localFacts(config, { member, auditFailure: audit?.failure, accessWarnings }));
  return { clients, v2, opsFor };
}

function declareVersions({ memberId }: FullMember, { config, metrics, runtime }: ServerParts): void {
  const { reportedVersion: serverVersion, features } = config;
  declareVersionMetrics(metrics, { serverVersion, runtimeVersion: runtime, features, memberId });
}

/**
 * Publishes the member's attributes, which needs a quorum. Rejects if an embedded member's start is cancelled first.
 */
function publish(member: FullMember, { place }: ServerParts): Promise<void> {
  const published = member.published();
  return place?.cancelled === undefined ? published : Promise.race([published, place.cancelled]);
}

/** Derives the member's options from the configuration, including the version it reports to peers. */
function memberOptions(config: ServerConfig): JoiningOptions {
  const { compat, reportedVersion } = config;
  // Report the emulated version to peers only for 3.4 and 3.7, and otherwise 3.7, because peers would reject a release
  // before 3.0 as too old.
  const version = compat === "3.4" || compat === "3.7" ? reportedVersion : reportedVersions["3.7"];
  return {
    ...config,
    version,
    absoluteDataDir: absolutePath(config.dataDir),
    absoluteWalDir: absolutePath(config.walDir),
    shownBackup: {
      url: config.backup?.url ?? "",
      keyFile: (config.backup?.keyFile ?? "").split(",").map(absolutePath).join(","),
    },
    bootstrapsLegacy: isLegacy(compat),
    allowsNoVoter: compat === "2.3",
    unknownDeadlines: compat === "3.4",
  };
}

/** Starts the member with its backend and peer transport. Closes the peer listeners if the start fails. */
async function startMemberBehind(
  peers: PeerSide,
  parts: ServerParts & { readonly passwords: Passwords; readonly options: JoiningOptions },
): Promise<{
  readonly member: FullMember;
  readonly joining?: Joining<FullMemberPorts, FullMember>;
  readonly end: MemberEnd;
}> {
  const { config, ports, passwords, options, onFatal } = parts;
  const memberPorts: FullMemberPorts = {
    ...ports,
    passwords,
    peerAuth: new PeerAuth(ports.disk, config.peerAuth),
    openBackend: parts.place?.openBackend ?? ((path) => LmdbBackend.open(path, declareCommitTimes(ports.metrics))),
    openNetwork: (self) => peers.openNetwork(self),
    peerClient: peers.client,
    replicaSource: replicaSourceOf(config, parts.place?.openArchive),
    witness: {
      url: config.witnessUrl,
      open: (url) => openWitnessStore(url, { ownDirs: [config.dataDir, config.walDir ?? config.dataDir] }),
    },
    ...discoveryPorts(config, { ...ports, client: peers.client }),
  };
  try {
    const root = await openInitialRoot(config, { disk: ports.disk, passwords });
    // An embedded member without a root user need not wait for a peer to create one, because all its peers have the
    // same settings.
    const initialAuth = root === undefined && parts.place !== undefined ? undefined : { root };
    const own = { ...memberPorts, initialAuth, backup: await openBackup(config, parts.place?.openArchive) };
    const all = parts.place?.adaptPorts?.(own) ?? own;
    if (config.journal !== undefined)
      return await startOnJournal(config.journal, { ports: all, options, place: parts.place?.journal, onFatal });
    const start = parts.place?.startMember ?? startMember;
    const initialData = initialDataOf(config, all, parts.place);
    const joining = new Joining<FullMemberPorts, FullMember>(start, {
      ports: all,
      options: { ...options, initialData },
    });
    listenWhileWaiting(joining.waiting, { config, ...ports });
    peers.serveEarly?.(joining);
    parts.place?.onJoining?.(joining);
    const member = await joining.start({ onFatal }).catch(async (error: Error) => {
      await joining.waiting.setProgress(undefined);
      throw error;
    });
    return { member, joining, end: joining };
  } catch (error) {
    await peers.close();
    throw error;
  }
}

/** Returns the peer URLs of all other members. */
export function peerUrlsOfOthers({ membership, memberId }: FullMember): string[] {
  return membership.others(memberId).flatMap(({ peerUrls }) => peerUrls);
}
