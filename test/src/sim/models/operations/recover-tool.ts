/** Runs the real `etcdutl recover` on the volume of a simulated machine. */

import { silentLogger } from "@etcd-ts/server";
import { chooseInDirectory, type OfflinePorts } from "@etcd-ts/server/node";
import { type Keep, RecordedMetrics } from "@etcd-ts/server/testing";
import type { Infrastructure } from "../../cluster/networked-process.ts";
import { dataDir } from "../../host/config-of.ts";
import type { Machine } from "./machine.ts";
import type { OperationsWorld } from "./operations-world.ts";

/** The machine on which the tool runs, and its flags. */
export interface RecoverCommand {
  readonly machine: Machine;
  readonly keep?: Keep | undefined;
  readonly acceptsLoss?: boolean;
  /** The further flags of `--keep backup`. */
  readonly restore?: Pick<
    Parameters<typeof chooseInDirectory>[1],
    "name" | "peerUrls" | "backupUrl" | "restoreFile" | "toTimeMs"
  >;
  /** Called whenever the tool opens the backup. The last call precedes a restore. */
  onOpenArchive?(): Promise<void>;
}

const timeoutMs = 5_000;

/** Runs the tool, and resolves with its output. The caller advances the clock. */
export async function runRecover(world: OperationsWorld, command: RecoverCommand): Promise<string> {
  const { machine, keep, acceptsLoss = false } = command;
  const output: string[] = [];
  world.note(`$ etcdutl recover on ${machine.name}`, { keep, acceptsLoss });

  const onReport = (lines: readonly string[]) => {
    output.push(...lines);
    world.note(`> ${lines.join(" ")}`);
  };
  const ports = toolPortsOf(world, machine);
  const openArchive = async (url: string) => {
    await command.onOpenArchive?.();
    return ports.openArchive(url);
  };

  await chooseInDirectory(
    dataDir,
    { ...command.restore, keep, acceptsLoss, onReport, timeoutMs },
    { ...ports, openArchive },
  );
  return output.join("\n");
}

/** Returns the interfaces of `etcdutl` on a machine. */
export function toolPortsOf(world: Infrastructure, machine: Pick<Machine, "host" | "volume">): OfflinePorts {
  const { clock, random, storage } = world;
  const { host, volume } = machine;

  return {
    clock,
    random,
    // A restart of the server replaces the volume's handle, and the old one never responds.
    disk: new Proxy(volume.disk, { get: (_first, method) => Reflect.get(volume.disk, method).bind(volume.disk) }),
    metrics: new RecordedMetrics(),
    log: silentLogger,
    openBackend: (path) => volume.openBackend(path),
    witness: { open: async () => storage.openWitness({ host, clock }) },
    openArchive: async (url, access) => storage.openArchive({ host, clock }, { ...access, url }),
  };
}
