/**
 * A running server: a member, the addresses it listens on and the services there. Order of starting: peer listeners, member, its
 * membership published, listeners for clients; so whoever can connect is served from a joined and caught-up state. Stopping is the
 * reverse. The exception is a restarted member that finds no leader: see `member/cluster/isolation.ts`.
 */
import type { ByteStream } from "@etcd-ts/wire";
import { BcryptPasswords, declareCommitTimes, LmdbBackend, PasswordChecks } from "../../adapters/index.ts";
import { MachineKeeper } from "../../api/legacy/index.ts";
import { declareVersionMetrics } from "../../api/ops/index.ts";
import { createV2Auth, createV2Member } from "../../api/v2/index.ts";
import { isLegacy, reportedVersions, type ServerConfig } from "../../config/index.ts";
import { type Member, type MemberOptions, type MemberPorts, startMember } from "../../member/index.ts";
import type { Clock, Passwords } from "../../ports/index.ts";
import { ClientServer } from "../client/client-server.ts";
import { type AdjustableLogger, createOpsOptions, type ReadableMetrics } from "../client/ops-options.ts";
import { openTokenSigner } from "../client/token-signer.ts";
import { discoveryPorts } from "../peer/discovery-ports.ts";
import { createPeerPages } from "../peer/peer-pages.ts";
import { PeerServer, type PeerSide } from "../peer/peer-server.ts";
import { recordLegacyMachine } from "./legacy-machine-record.ts";
import { ListenerOpening } from "./listener-opening.ts";
import { logServing } from "./server-log.ts";

/** The configuration, the ports to the world, and whom to tell when the server cannot go on. */
export interface ServerParts {
  readonly config: ServerConfig;
  readonly ports: Omit<MemberPorts, "openBackend" | "openNetwork" | "peerClient">;
  readonly log: AdjustableLogger;
  readonly metrics: ReadableMetrics;
  /** Absent: the member is this process's own, and meets the others on the addresses of its configuration. */
  readonly place?: ServerPlace;
  /** The name of what runs us, for `etcd_server_go_version`. */
  readonly runtime: string;
  /** The server cannot go on; whoever started it stops it and reports. */
  onFatal(error: Error): void;
  /** The member was removed from its cluster; whoever started the server stops it. */
  onRemoved(): void;
}

/** The surroundings of a member that lives inside another program. */
export interface ServerPlace {
  readonly peers: PeerSide;
  /** Absent: the store is on the disk, in LMDB. */
  readonly openBackend?: MemberPorts["openBackend"];
  readonly walTuning?: MemberOptions["walTuning"];
  /** Time of connections to clients, where that of the member is another. */
  readonly connectionClock: Clock;
}

/** A server that answers clients until it is stopped. */
export interface RunningServer {
  readonly member: Member;
  /** Serves a client within this process over this stream. */
  accept(stream: ByteStream): void;
  /** Addresses clients connect to, in the order of `--listen-client-urls`. */
  readonly clientAddresses: readonly string[];
  /** Lets calls under way finish for at most `graceMs`, then stops everything; durable when it resolves. */
  stop(graceMs: number): Promise<void>;
}

/** The member was removed from its cluster while it did not run, or while it started. */
export class RemovedError extends Error {
  override readonly name = "RemovedError";
  /** Where the others are reached, as far as this member has heard. */
  readonly peerUrls: readonly string[];

  constructor(peerUrls: readonly string[]) {
    super("the member has been permanently removed from the cluster");
    this.peerUrls = peerUrls;
  }
}

/** With v2 every request brings a password, and anybody may name a user: logins of v3 do not stand behind them. */
const v2Line = { runningMax: 2, waitingMax: 64 };

/** Starts everything; rejects, with all closed again, when a part cannot start or the member has been removed. */
export async function startServer(parts: ServerParts): Promise<RunningServer> {
  const { config, ports, log, metrics } = parts;
  const signer = await openTokenSigner(config, ports);
  const peers = parts.place?.peers ?? (await PeerServer.open({ config, ...ports }));
  const passwords = new PasswordChecks(new BcryptPasswords({ cost: config.bcryptCost }));
  const options = { ...memberOptions(config), walTuning: parts.place?.walTuning ?? {} };
  const removal = new Removal(() => parts.onRemoved());
  const member = await startMemberBehind(peers, { ...parts, passwords, options, onRemoved: () => removal.happened() });

  const trustsCertificates = config.clientTls.clientCertAuth;
  const v2Member = createV2Member(member, { clock: ports.clock, stats: peers.stats });
  const v2Auth = createV2Auth(v2Member, { passwords: new PasswordChecks(passwords, v2Line), trustsCertificates });
  const v2 = { member: v2Member, auth: v2Auth };
  const opsFor = createOpsOptions({ metrics, log, enablePprof: config.enablePprof }, member);
  const login = { ...ports, passwords, signer, trustsCertificates };
  const clientPorts = { ...ports, metrics, clock: parts.place?.connectionClock ?? ports.clock };
  const clients = new ClientServer({ config, ports: clientPorts, member, peers: peers.client, login, v2, opsFor });
  const isReached = (id: bigint) => peers.reaches(id);
  const keeper = config.compat === "0.4" ? new MachineKeeper({ ...ports, member: v2Member, isReached }) : undefined;
  const stop = async (graceMs: number): Promise<void> => {
    const identity = { name: config.name, "data-dir": config.dataDir };
    log.info("closing etcd server", identity);
    keeper?.stop();
    await member.handOver();
    await clients.close(graceMs);
    await member.stop();
    await peers.close();
    log.info("closed etcd server", identity);
  };
  const listeners = new ListenerOpening(member, clients);
  try {
    const { reportedVersion: serverVersion, features } = config;
    const versions = { serverVersion, runtimeVersion: parts.runtime, features };
    declareVersionMetrics(metrics, { ...versions, memberId: member.memberId });
    await Promise.race([member.published(), removal.asError(member), listeners.openWhenIsolated()]);
    await recordLegacyMachine(member, { config, ...ports });
    const release = options.version;
    peers.showPages(
      createPeerPages(config, {
        ...v2,
        ops: opsFor(config.compat),
        release,
        dashboard: clients.dashboard,
        access: clients.access,
      }),
    );
    await listeners.open();
    keeper?.start();
    removal.endStart(member);
  } catch (error) {
    await listeners.giveUp();
    await stop(0);
    throw error;
  }
  for (const [i, address] of clients.addresses.entries()) logServing(log, config.listenClientUrls[i]!, address);
  log.info("ready to serve client requests", { "client-urls": clients.addresses });
  return { member, clientAddresses: clients.addresses, accept: (stream) => clients.accept(stream), stop };
}

/** Returns what the member is told of the configuration, and the release that it tells the others. */
function memberOptions(config: ServerConfig): MemberOptions {
  const { compat, reportedVersion } = config;
  // Members tell each other what they really are; a release before 3.0 would be refused as too old.
  const version = compat === "3.4" || compat === "3.7" ? reportedVersion : reportedVersions["3.7"];
  return { ...config, version, bootstrapsLegacy: isLegacy(compat), unknownDeadlines: compat === "3.4" };
}

/** Starts the member with its store and the network of the peer listeners, which are closed when it cannot start. */
async function startMemberBehind(
  peers: PeerSide,
  parts: ServerParts & { readonly passwords: Passwords; readonly options: MemberOptions },
): Promise<Member> {
  const { config, ports, passwords, options, onFatal, onRemoved } = parts;
  const memberPorts: MemberPorts = {
    ...ports,
    passwords,
    openBackend: parts.place?.openBackend ?? ((path) => LmdbBackend.open(path, declareCommitTimes(ports.metrics))),
    openNetwork: (self) => peers.openNetwork(self),
    peerClient: peers.client,
    ...discoveryPorts(config, { ...ports, client: peers.client }),
  };
  try {
    return await startMember(memberPorts, options, { onFatal, onRemoved });
  } catch (error) {
    await peers.close();
    throw error;
  }
}

/** Passes on that this member was removed: while the server starts as an error, later to whoever runs it. */
class Removal {
  readonly #onRemoved: () => void;
  readonly #whileStarting: Promise<void>;
  #failStart: () => void = () => {};
  #isStarting = true;
  #hasHappened = false;

  constructor(onRemoved: () => void) {
    this.#onRemoved = onRemoved;
    this.#whileStarting = new Promise((resolve) => {
      this.#failStart = resolve;
    });
  }

  happened(): void {
    this.#hasHappened = true;
    if (this.#isStarting) this.#failStart();
    else this.#onRemoved();
  }

  /** Hands over to whoever runs the server; throws when the member was removed since it was published. */
  endStart(member: Member): void {
    if (this.#hasHappened) throw new RemovedError(peerUrlsOfOthers(member));
    this.#isStarting = false;
  }

  /** Rejects once the member is removed while the server starts; stays pending otherwise. */
  async asError(member: Member): Promise<never> {
    await this.#whileStarting;
    throw new RemovedError(peerUrlsOfOthers(member));
  }
}

/** Returns where the other members are reached. */
export function peerUrlsOfOthers({ membership, memberId }: Member): string[] {
  return membership.members.filter(({ id }) => id !== memberId).flatMap(({ peerUrls }) => peerUrls);
}
