/**
 * Runs the `etcdutl` commands that can discard data on a simulated machine. Each function records in the `Ledger` the
 * data loss that its command reports.
 */

import { type RecoveryResult, requestRecovery, writeDecision } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import type { Machine } from "./machine.ts";
import { historyOf, keyOf, type OperationsWorld } from "./operations-world.ts";
import { type RecoverCommand, runRecover, toolPortsOf } from "./recover-tool.ts";

/** The machine on which a quorum recovery is requested, and its flags. */
interface RecoveryCommand {
  readonly machine: Machine;
  readonly acceptsLoss?: boolean;
  readonly isDrill?: boolean;
}

/** Stops a machine and runs `etcdutl recover` on it. The machine stays down. */
export async function recoverQuorum(
  world: OperationsWorld,
  { machine, acceptsLoss = false, isDrill = false }: RecoveryCommand,
): Promise<RecoveryResult> {
  machine.stop();
  machine.volume.resume();

  world.note(`$ etcdutl recover on ${machine.name}`, { acceptsLoss, isDrill });
  const result = await world.finish(requestRecovery(toolPortsOf(world, machine), { dataDir, acceptsLoss, isDrill }));
  const report = result.lines.join(" ");
  world.note(`> ${result.outcome}: ${report}`);

  if (result.outcome === "scheduled" && !isDrill) await announceRecovery(world, { machine, acceptsLoss, report });
  return result;
}

/**
 * Runs `etcdutl recover --keep this` on a machine, and starts it. A server that waits keeps running, and any other is
 * stopped first. Resolves with the error of a refusal.
 */
export async function keepThis(
  world: OperationsWorld,
  { machine, acceptsLoss = false }: RecoveryCommand,
): Promise<Error | undefined> {
  const { volume, process } = machine;
  const code = process?.waiting?.directories && process.waiting.code;
  if (code === undefined) machine.stop();
  volume.resume();

  // Note what the member has before the command, because a waiting server acts on it at once.
  const wal = await volume.walText();
  const report = await world.finish(runRecover(world, { machine, keep: "this", acceptsLoss })).catch(refusalIn);
  if (report instanceof Error) world.note(`> ${report.message}`);
  else if (report.includes("It becomes the only member")) {
    const takesWitness = code === "fenced" || code === "abandoned";
    await announceRecovery(world, { machine, acceptsLoss: acceptsLoss || takesWitness, report });
  } else {
    world.count("choices of a waiting history");
    announceKept(world, wal);
  }

  machine.start();
  return report instanceof Error ? report : undefined;
}

/** Runs `etcdutl recover --keep backup` on a machine that waits or is stopped. Resolves with the error of a refusal. */
export async function keepBackup(
  world: OperationsWorld,
  machine: Machine,
  restore: RecoverCommand["restore"] = {},
): Promise<Error | undefined> {
  // The tool waits before it restores, and meanwhile another recovery can change what the backup has.
  let kept: readonly number[] | undefined;
  const onOpenArchive = async () => {
    const replay = await world.storage.archive.restore().catch(() => undefined);
    kept = replay && historyOf(replay.state);
    replay?.close();
  };

  const report = await world
    .finish(runRecover(world, { machine, keep: "backup", restore, onOpenArchive }))
    .catch(refusalIn);
  if (report instanceof Error) {
    world.note(`> ${report.message}`);
    return report;
  }

  world.count("choices of the backup");
  world.ledger.announce({ kept: kept ?? [], discardsOthers: false });
  world.ledger.release(machine.volume);
  return undefined;
}

/**
 * Runs `etcdutl recover --keep cluster` on a machine, if its server still suggests that command. If the server says
 * that this loses nothing, the ledger holds it to that.
 */
export async function keepCluster(world: OperationsWorld, machine: Machine): Promise<void> {
  const { volume, process } = machine;
  if (!process?.waiting?.command.endsWith("--keep cluster") || volume.isHung) return;
  const { code, loses } = process.waiting;

  await world.finish(runRecover(world, { machine, keep: "cluster" }));
  world.count(loses === "" ? "rejoins that lose nothing" : "rejoins");

  if (loses !== "") world.ledger.release(volume);
  if (code === "removed") world.ledger.noteRemoval(volume);
}

/**
 * Runs `etcdutl recover --keep this` on a machine, if its server waits because of a fence. It skips the checks of
 * `--keep this`.
 */
export async function keepData(world: OperationsWorld, { name, volume, process }: Machine): Promise<void> {
  if (!["fenced", "abandoned"].includes(process?.waiting?.code ?? "")) return;

  world.note(`$ etcdutl recover --keep this on ${name}`);
  await writeDecision(volume.disk, dataDir, "keepData");
  world.count("overruled fences");
}

/** Returns the error with which the tool exits, and rethrows a bug. */
function refusalIn(error: Error): Error {
  if (error.name === "Error" || error.name === "ArchiveError") return error;
  throw error;
}

/** Records the loss in the report of a quorum recovery. A report that promises no loss permits none. */
async function announceRecovery(
  world: OperationsWorld,
  { machine: { volume }, acceptsLoss = false, report }: RecoveryCommand & { readonly report: string },
): Promise<void> {
  world.count("recovery requests");
  if (report.includes("Loses: none") && !acceptsLoss) return;

  const [, lastKept = Number.POSITIVE_INFINITY] =
    /committed up to index (\d+)\..*Loses: (?!none)/s.exec(report) ?? /Survivor: .* at index (\d+)/.exec(report) ?? [];
  const { ledger } = world;
  const wal = await volume.walText();

  // After an earlier fork, a write's index does not show which branch it is on, so also look for the write in this
  // machine's WAL.
  const stored = ledger.acknowledged.filter(
    ({ index, write }) => index <= Number(lastKept) && (!ledger.mayFork || wal.includes(keyOf(write))),
  );

  // The WAL's bytes also have the entries that a later leader has replaced, so follow the branch of the last write.
  const kept = stored.filter(({ write }) => !ledger.mayFork || stored.at(-1)!.history.includes(write));
  const writes = ledger.acknowledged.map(({ write }) => write).filter((write) => wal.includes(keyOf(write)));
  ledger.announce({ kept: kept.map(({ write }) => write), discardsOthers: acceptsLoss, survivor: { volume, writes } });
}

/** Records that an operator has chosen the history in a WAL, and given up every write that this lacks. */
function announceKept({ ledger }: OperationsWorld, wal: string): void {
  const last = ledger.acknowledged.findLast(({ write }) => wal.includes(keyOf(write)));
  ledger.announce({ kept: last?.history.slice(0, last.history.indexOf(last.write) + 1) ?? [], discardsOthers: false });
}
