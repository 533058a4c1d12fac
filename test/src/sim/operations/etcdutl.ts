/**
 * Runs the `etcdutl` commands that can discard data on a simulated machine. Each function records in the `Ledger` the data loss
 * that its command reports.
 */
import { silentLogger } from "@etcd-ts/server";
import { type RecoveryResult, requestRecovery, requestRejoin } from "@etcd-ts/server/testing";
import type { Machine } from "./machine.ts";
import { keyOf, type OperationsWorld } from "./operations-world.ts";
import { dataDir } from "./volume.ts";

/** The machine on which `etcdutl recover-quorum` runs, and its flags. */
interface RecoveryCommand {
  readonly machine: Machine;
  readonly acceptsLoss?: boolean;
  readonly isDrill?: boolean;
}

/** Stops a machine and runs `etcdutl recover-quorum` on it. The machine stays down. */
export async function recoverQuorum(
  world: OperationsWorld,
  { machine, acceptsLoss = false, isDrill = false }: RecoveryCommand,
): Promise<RecoveryResult> {
  const { clock, random, storage, ledger } = world;
  const { volume, host, name } = machine;
  machine.stop();
  volume.resume();

  const ports = {
    clock,
    random,
    disk: volume.disk,
    log: silentLogger,
    openBackend: (path: string) => volume.openBackend(path),
    witness: { open: async () => storage.openWitness({ host, clock }) },
    openArchive: async () => storage.openArchive({ host, clock }),
  };
  world.note(`$ etcdutl recover-quorum on ${name}`, { acceptsLoss, isDrill });
  const result = await world.finish(requestRecovery(ports, { dataDir, acceptsLoss, isDrill }));
  const report = result.lines.join(" ");
  world.note(`> ${result.outcome}: ${report}`);
  if (result.outcome !== "scheduled" || isDrill) return result;

  world.count("recovery requests");
  if (report.includes("Loses: none") && !acceptsLoss) return result;

  // After an earlier fork, a write's index does not show which branch it is on, so also look for the write in this machine's WAL.
  const lastKept = Number(/Loses: [^.]*after index (\d+)/.exec(report)?.[1] ?? result.plan!.index);
  const wal = await volume.walText();
  const stored = ledger.acknowledged.filter(
    ({ index, write }) => index <= lastKept && (!ledger.mayFork || wal.includes(keyOf(write))),
  );

  // The WAL's bytes also have the entries that a later leader has replaced, so follow the branch of the last write.
  const kept = stored.filter(({ write }) => !ledger.mayFork || stored.at(-1)!.history.includes(write));
  const writes = ledger.acknowledged.map(({ write }) => write).filter((write) => wal.includes(keyOf(write)));
  ledger.announce({ kept: kept.map(({ write }) => write), discardsOthers: acceptsLoss, survivor: { volume, writes } });
  return result;
}

/** Runs `etcdutl recover --keep cluster` on a machine, if its server still suggests that command. */
export async function rejoin(world: OperationsWorld, { name, volume, process }: Machine): Promise<void> {
  if (!process?.waiting?.command.endsWith("--keep cluster") || volume.isHung) return;
  const { code, loses } = process.waiting;

  world.note(`$ etcdutl recover --keep cluster on ${name}`);
  await requestRejoin(volume.disk, { dataDir, keepsData: false });
  world.count("rejoins");

  if (loses !== "") world.ledger.release(volume);
  if (code === "removed") world.ledger.noteRemoval(volume);
}

/** Runs `etcdutl rejoin --keep-data` on a machine, if its server waits because of a fence. */
export async function keepData(world: OperationsWorld, { name, volume, process }: Machine): Promise<void> {
  if (!["fenced", "abandoned"].includes(process?.waiting?.code ?? "")) return;

  world.note(`$ etcdutl rejoin --keep-data on ${name}`);
  await requestRejoin(volume.disk, { dataDir, keepsData: true });
  world.count("overruled fences");
}
