/**
 * Runs the real `etcdutl recover` on the volume of a simulated machine. Only the restore of a backup has a version of
 * its own.
 */
import { silentLogger } from "@etcd-ts/server";
import {
  type ChoicePorts,
  chooseHistory,
  DiskError,
  detachFromCluster,
  type FakeDisk,
  formatId,
  type Keep,
  locateTarget,
  moveAside,
  RecordedMetrics,
  readSurvivor,
  recordFormerPeers,
  restoreMember,
} from "@etcd-ts/server/testing";
import type { Machine } from "./machine.ts";
import type { OperationsWorld } from "./operations-world.ts";
import { dataDir } from "./volume.ts";

/** The machine on which the tool runs, and its flags. */
export interface RecoverCommand {
  readonly machine: Machine;
  readonly keep?: Keep | undefined;
  readonly acceptsLoss?: boolean;
  beforeRestore?(): Promise<void>;
}

const lockAttemptsMax = 25;
const lockPauseMs = 200;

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
  ports.restoreBackup = async () => {
    await command.beforeRestore?.();
    return restoreBackup(world, machine);
  };

  await chooseHistory(ports, { dataDir, keep, acceptsLoss, onReport });
  return output.join("\n");
}

/** Returns the interfaces of `etcdutl` on a machine. */
export function toolPortsOf(world: OperationsWorld, machine: Machine): ChoicePorts {
  const { clock, random, storage } = world;
  const { host, volume } = machine;

  return {
    clock,
    random,
    // A restart of the server replaces the volume's handle, and the old one never responds.
    get disk() {
      return volume.disk;
    },
    log: silentLogger,
    openBackend: (path) => volume.openBackend(path),
    witness: { open: async () => storage.openWitness({ host, clock }) },
    openArchive: async () => storage.openArchive({ host, clock }),
    restoreBackup: () => restoreBackup(world, machine),
    async whileStopped(use) {
      for (let attempt = 0; attempt < lockAttemptsMax; attempt++) {
        const lock = await volume.disk.lockDirectory(dataDir).catch((error: Error) => {
          if (!(error instanceof DiskError)) throw error;
        });
        if (lock !== undefined) return use().finally(() => lock.release());
        await new Promise<void>((resolve) => clock.setTimer(lockPauseMs, resolve));
      }
      throw new Error("another process uses the data directory");
    },
  };
}

async function restoreBackup(world: OperationsWorld, machine: Machine): Promise<string[]> {
  const { clock, random, storage } = world;
  const { name, peerUrl, volume } = machine;
  const { disk } = volume;
  const { timeline } = await locateTarget(storage.archive.connect(), {});

  const openBackend = (path: string) => volume.openBackend(path);
  const ports = { disk, clock, openBackend, log: silentLogger, metrics: new RecordedMetrics() };
  const cluster = { initialCluster: `${name}=${peerUrl}`, initialClusterToken: formatId(random.uint64()) };
  const scratch = { dataDir: `${dataDir}/restoring`, walDir: undefined };
  const options = { ...scratch, ...cluster, name, advertisePeerUrls: [peerUrl], revisionBump: 0 };

  await restoreMember(ports, options, async (backend) => {
    const replay = await storage.archive.restoreInto(backend, {});
    replay.close();
    detachFromCluster(replay, timeline.path);
    await replay.commit();
    return replay.point.revision;
  });

  const replaced = await readSurvivor(toolPortsOf(world, machine), { dataDir, walDir: undefined });
  if (replaced !== undefined) await recordFormerPeers(disk, scratch.dataDir, replaced);

  await moveAside(disk, { dataDir, walDir: undefined }, `member-${Math.floor(clock.wallMs())}`);
  await copyFolder(disk, { from: `${scratch.dataDir}/member`, to: `${dataDir}/member` });
  await disk.remove(scratch.dataDir);
  await disk.syncDirectory(dataDir);
  return [];
}

/** Copies a folder durably. The fake disk cannot move one to another parent. */
async function copyFolder(disk: FakeDisk, { from, to }: { readonly from: string; readonly to: string }): Promise<void> {
  for (const name of await disk.readdir(from)) {
    const paths = { from: `${from}/${name}`, to: `${to}/${name}` };
    if ((await disk.stat(paths.from))?.kind === "directory") await copyFolder(disk, paths);
    else disk.place(paths.to, disk.contents(paths.from).slice());
  }
}
