/** Connects a server process to a `LinkNetwork` and a `SharedStorage`, on which the real peer transport runs. */
import type { Logger } from "@etcd-ts/server";
import { chooseInDirectory } from "@etcd-ts/server/node";
import {
  MemoryBackend,
  obeyTrigger,
  type PeerEndpoint,
  PeerServer,
  RecoveryTrigger,
  type SeededRandom,
  unreadMetrics,
} from "@etcd-ts/server/testing";
import {
  checkedConnector,
  checkedEndpoint,
  checkedStore,
  DurableIdentity,
} from "../checks/invariants/durable-identity.ts";
import { dataDir } from "../host/config-of.ts";
import { ProcessClock } from "../host/process-clock.ts";
import type { ProcessMutation } from "../host/process-mutation.ts";
import { type Connections, type Launch, ServerProcess } from "../host/server-process.ts";
import type { Volume } from "../host/volume.ts";
import type { Cluster } from "./cluster.ts";
import { connectorOf, type LinkNetwork } from "./link-network.ts";
import type { SharedStorage } from "./shared-storage.ts";

/** A cluster whose machines have host names, peer connections and a file server. */
export interface Infrastructure extends Cluster {
  readonly random: SeededRandom;
  readonly network: LinkNetwork;
  readonly storage: SharedStorage;
  readonly mutation: ProcessMutation | undefined;
}

/** The machine of a process, its configuration and its owner's callbacks. */
export interface NetworkedLaunch
  extends Pick<Launch, "config" | "log" | "onError" | "onExit">,
    Pick<Connections, "runProgram"> {
  readonly host: string;
  readonly volume: Volume;
  readonly mutation: ProcessMutation | undefined;
}

interface PeerPort {
  readonly host: string;
  readonly clock: ProcessClock;
  readonly log: Logger;
  readonly identity: DurableIdentity;
}

const lockTimeoutMs = 5_000;

/** Starts a process that obeys the file `recover-quorum`, as a pod does. Its address is released when it ends. */
export function startNetworkedProcess(world: Infrastructure, launch: NetworkedLaunch): ServerProcess {
  const { network, random, storage } = world;
  const { config, host, volume, log, mutation, runProgram } = launch;
  const clock = new ProcessClock(world.clock, { onKilled: () => network.leave(host) });
  const openArchive: NonNullable<Connections["openArchive"]> = async (access) =>
    storage.openArchive({ host, clock }, access);
  const identity = new DurableIdentity(volume.disk, (text) => world.complain(`${config.name} ${text}`));
  const ports = {
    clock,
    random,
    log,
    metrics: unreadMetrics,
    disk: volume.disk,
    openBackend: (path: string) => (clock.dead ? new MemoryBackend() : volume.openBackend(path)),
    openArchive: (url: string, access?: { readonly keyFile?: string | undefined }) => openArchive({ ...access, url }),
    witness: { open: async () => checkedStore(storage.openWitness({ host, clock }), identity) },
  };

  const modifiedMs = async (path: string) => volume.modifiedMs.get(path) ?? 0;
  const trigger = new RecoveryTrigger({ ...ports, modifiedMs }, config);
  const choice = { keep: "backup", timeoutMs: lockTimeoutMs, onReport() {} } as const;
  const keepBackup = () => chooseInDirectory(dataDir, choice, ports);

  return new ServerProcess(world, {
    ...launch,
    ...ports,
    origin: () => ({ network, data: volume.data }),
    prepare: () => obeyTrigger(trigger, { ...ports, dataDir, keepBackup }),
    connect: () => {
      const connector = checkedConnector(connectorOf({ network, clock, from: host }), identity);
      const listener = listenerOf(network, { host, clock, log, identity });
      const peers = new PeerServer({ ...ports, config }, connector, [listener]);
      return { peers, openArchive, ...(runProgram && { runProgram }) };
    },
    adaptPorts: (real) => {
      const simulated = {
        ...real,
        witness: { ...ports.witness, url: config.witnessUrl },
        backup: real.backup && { ...real.backup, uploader: undefined },
      };
      return mutation?.ports?.(simulated) ?? simulated;
    },
    onMember: (member) => {
      identity.started(member);
      mutation?.member?.(member);
    },
    onReady: (member) => void trigger.watch(member),
  });
}

/** Returns a peer port. The promises of a killed process still run, and must leave the address to its successor. */
function listenerOf(network: LinkNetwork, { host, clock, log, identity }: PeerPort) {
  return {
    address: host,
    serve(served: PeerEndpoint) {
      const endpoint = checkedEndpoint(served, identity);
      if (!clock.dead) network.listeners.set(host, Object.assign(network.listeners.get(host) ?? { log }, { endpoint }));
    },
    async close() {
      if (!clock.dead) network.leave(host);
    },
  };
}
