/** Reports what a quorum recovery would lose, and asks the member's next start to carry it out. */

import { memberPaths } from "../../../member/index.ts";
import type { Disk, ObjectStore } from "../../../ports/index.ts";
import { formatId } from "../../../state/membership/index.ts";
import { Wal } from "../../../storage/wal/index.ts";
import {
  type BackupFinding,
  bumpNotice,
  consultBackup,
  consultWitness,
  evidenceIn,
  findSupersessions,
  type Locations,
  type RecoveryPorts,
  type RecoveryRequest,
  readLocations,
  readRequest,
  readSurvivor,
  rivalsOfRequest,
  type Survivor,
  stateOf,
  writeRequest,
} from "../../recovery/index.ts";
import { planRecovery, type RecoveryPlan, raisesRevision } from "./plan-recovery.ts";

/** The I/O interfaces that the request of a recovery uses. */
export interface RequestPorts extends RecoveryPorts {
  /** Opens the backup archive at a URL. `requestRecovery` closes it. */
  readonly openArchive?: ((url: string) => Promise<ObjectStore>) | undefined;
}

/**
 * The arguments of a recovery. The WAL and backup locations default to those of the member's last start.
 */
export interface RecoveryOptions extends Locations {
  readonly dataDir: string;
  readonly acceptsLoss?: boolean;
  /** Whether the data directory is a copy that becomes a separate cluster, and leaves the witness to its original. */
  readonly isDrill?: boolean;
  readonly isDryRun?: boolean;
  /** Whether a server that waits recovers at once, instead of at its next start. */
  readonly isImmediate?: boolean;
  /** Whether the recovered cluster sets a new witness in the place of the one that it fences. */
  readonly renewsWitness?: boolean;
}

/** The result of the command. Only `scheduled` affects the next start; `planned` is the result of a dry run. */
export interface RecoveryResult {
  readonly outcome: "scheduled" | "planned" | "refused" | "noData";
  readonly plan?: RecoveryPlan;
  /** The evidence behind the plan. */
  readonly survivor?: Survivor;
  readonly backup?: BackupFinding | undefined;
  /** The report for the operator, in sentences. */
  readonly lines: readonly string[];
}

/**
 * Requests the recovery of a stopped member. The caller holds the lock of the data directory. Rejects if the data is
 * corrupt.
 */
export async function requestRecovery(ports: RequestPorts, options: RecoveryOptions): Promise<RecoveryResult> {
  const { disk } = ports;
  const {
    dataDir,
    isDryRun,
    acceptsLoss = false,
    isDrill = false,
    isImmediate = false,
    renewsWitness = false,
  } = options;
  const schedule = async (request: RecoveryRequest): Promise<RecoveryResult["outcome"]> => {
    if (isDryRun) return "planned";
    await writeRequest(disk, dataDir, { ...request, acceptsLoss, isDrill, isImmediate, renewsWitness });
    return "scheduled";
  };
  if ((await disk.stat(memberPaths({ dataDir }).store)) === undefined) return { outcome: "noData", lines: [] };

  const { walDir, backupUrl } = await locationsOf(disk, options);
  const survivor = await readSurvivor(ports, { dataDir, walDir });
  if (survivor?.index === 0) return { outcome: "noData", lines: [] };
  if (survivor === undefined) {
    if (options.walDir !== undefined) throw new Error(`${options.walDir} holds no WAL: check --wal-dir`);
    const lines = ["Loses: any write that this member lacks. Its WAL was not found: add --wal-dir for a full report."];
    return { outcome: await schedule({}), lines };
  }

  const store = backupUrl === undefined ? undefined : await ports.openArchive?.(backupUrl);
  const [backup, witness, superseded] = await Promise.all([
    consultBackup(ports.clock, survivor, store).finally(() => store?.close()),
    isDrill ? undefined : consultWitness(ports, survivor),
    isDrill ? [] : findSupersessions(ports, survivor),
  ]);

  const plan = planRecovery(survivor, { witness, backup, superseded, acceptsLoss, isDrill });
  const lines = [...plan.lines, ...(raisesRevision(plan.loss, options) ? [bumpNotice] : [])];
  const found = { plan, survivor, backup, lines };
  if (plan.refusal !== undefined) return { outcome: "refused", ...found };

  // An earlier request may have seen a cluster that an outage of the witness hides now.
  const state = stateOf(survivor);
  const earlier = await readRequest(disk, dataDir);
  const requested = earlier?.state === state ? earlier.rivals : undefined;

  const outcome = await schedule({
    state,
    generation: formatId(ports.random.uint64() | 1n),
    loss: plan.loss,
    backupIndex: evidenceIn(backup)?.index,
    othersEndMs: evidenceIn(backup)?.othersEndMs,
    stoppedTokens: evidenceIn(witness)?.stoppedTokens,
    rivals: rivalsOfRequest({ survivor, requested, witness, superseded }),
  });
  return { outcome, ...found };
}

/** Returns the locations that the operator has given, or else those that the member's last start has recorded. */
export async function locationsOf(disk: Disk, { dataDir, isDrill, ...given }: RecoveryOptions): Promise<Locations> {
  const known = await readLocations(disk, dataDir);

  // The WAL directory that a drill's copy has recorded is that of its original.
  const hasOwnWal = isDrill === true || (await Wal.exists(disk, memberPaths({ dataDir }).wal));
  const walDir = given.walDir ?? (hasOwnWal ? undefined : known.walDir);
  const { backupUrl = known.backupUrl, keyFile = known.keyFile, name = known.name, peerUrls = known.peerUrls } = given;
  return { walDir, backupUrl, keyFile, name, peerUrls };
}
