/** Implements `etcdutl recover` and `etcdutl rejoin` for a local data directory. */
import { NodeClock, NodeDisk } from "../../adapters/index.ts";
import {
  type Choice,
  causeOf,
  chooseHistory,
  describeHistory,
  type Keep,
  type Quarantine,
  readWaiting,
  recoverCommand,
  requestRejoin,
  requestReplacement,
  type WaitingDirectory,
} from "../../features/joining/index.ts";
import { locationsOf, readSurvivor, requestRecovery } from "../../features/recovery/index.ts";
import { setArchiveDefault } from "./archive-upkeep.ts";
import { whileStopped } from "./data-directory.ts";
import { type DirectoryRecovery, recoverDirectory, refuseJournal, requestPortsFor } from "./recover-directory.ts";
import { type BackupChoice, restoreInPlace } from "./restore-in-place.ts";

/** The flags of `etcdutl recover`. Without `keep`, it only lists the choices. */
export interface DirectoryChoice
  extends Pick<DirectoryRecovery, "timeoutMs" | "walDir" | "backupUrl" | "acceptsLoss">,
    Pick<BackupChoice, "keyFile" | "timeline"> {
  readonly keep: Keep | undefined;
  /** Receives the lines for the operator, also those that precede a refusal. */
  onReport(lines: readonly string[]): void;
}

const others = "run etcdutl recover --keep cluster for each other member that does not join it by itself";

/** Lists the choices for a data directory, or carries one out. Rejects if that is refused, or if the member is running. */
export async function chooseInDirectory(dataDir: string, options: DirectoryChoice): Promise<void> {
  const { keep, timeoutMs, onReport } = options;
  const ports = { disk: new NodeDisk(), clock: new NodeClock() };
  if ((await ports.disk.stat(dataDir)) === undefined) throw new Error(`${dataDir} does not exist: check --data-dir`);
  await refuseJournal(dataDir);

  const waiting = await readWaiting(ports, dataDir);
  if (keep === undefined)
    return onReport(waiting ? waitingLines(dataDir, waiting) : await stoppedLines(dataDir, options));

  // Read the timeline first, because the server locks the directory once it has the decision.
  const timeline = keep === "this" && waiting && (await displacedTimeline(dataDir, { ...options, waiting }));
  const next = waiting && (await chooseHistory(ports, { dataDir, keep }));
  const isWaiting = waiting?.comparison !== undefined;
  const start = isWaiting ? "The waiting server goes on by itself." : "Start the member with its usual flags.";

  if (keep === "cluster") {
    if (next === undefined) await whileStopped(dataDir, timeoutMs, (disk) => requestReplacement(disk, dataDir));
    const condition = (next?.kind === "decided" && next.choice?.condition) || "--join leads to a leader";
    return onReport([
      `The member moves its data to a folder removed-* and joins as a new member once ${condition}.`,
      start,
    ]);
  }

  if (keep === "backup") {
    onReport(await restoreInPlace(dataDir, options));
    return onReport([`${start} It is the only member of a new cluster, so ${others}.`]);
  }

  if (next?.kind === "decided")
    return onReport([
      ...(timeline ? [await makeDefault(timeline)] : []),
      `The member goes on with this data. ${start}`,
      "Repeat the command for each member that still waits with the same history, and for no others.",
      "If a witness was the cause, writes are paused until it has shown this choice to the other side for 15 s.",
    ]);

  const isDrill = keep === "copy";
  const acceptsLoss = options.acceptsLoss === true || (next?.kind === "recover" && next.takesWitness);
  const outcome = await recoverDirectory(dataDir, { ...options, isDrill, acceptsLoss, isImmediate: isWaiting });
  if (outcome !== "scheduled") throw new Error(`${dataDir} holds no member's data`);
  if (timeline) onReport([await makeDefault(timeline)]);

  const startCopy =
    "Start this copy with other peer and client URLs, and without the original's --join or --backup-url.";
  if (isDrill) onReport([`${isWaiting ? start : startCopy} It becomes a separate cluster.`]);
  else onReport([`${start} It becomes the only member; then start the others, and ${others}.`]);
}

/** Stores the decision of `etcdutl rejoin`, and returns the `Quarantine` record. The server may be stopped or waiting. */
export function rejoinDirectory(dataDir: string, { keepsData }: { readonly keepsData: boolean }): Promise<Quarantine> {
  return requestRejoin(new NodeDisk(), { dataDir, keepsData });
}

/** A timeline in the archive of a continuous backup. */
interface TimelineAddress {
  readonly url: string;
  readonly timeline: string;
}

/**
 * Returns the member's timeline in the backup, if the other history may have become the default there. Once a cluster
 * serves, its own timeline must not be superseded.
 */
async function displacedTimeline(
  dataDir: string,
  { waiting, ...options }: DirectoryChoice & { readonly waiting: WaitingDirectory },
): Promise<TimelineAddress | undefined> {
  if (!causeOf(waiting.quarantine.code).mayHaveOwnWrites) return undefined;

  return whileStopped(dataDir, options.timeoutMs, async (disk) => {
    const { walDir, backupUrl: url } = await locationsOf(disk, { ...options, dataDir });
    if (url === undefined) return undefined;

    const timeline = (await readSurvivor(requestPortsFor(dataDir), { dataDir, walDir }))?.timeline;
    const isOwnServing = waiting.comparison?.histories[0]?.isServing === true;
    return timeline === undefined || isOwnServing ? undefined : { url, timeline };
  });
}

/** Makes a timeline the backup's default, and returns the line for the operator. A failure does not undo the choice. */
function makeDefault(address: TimelineAddress): Promise<string> {
  return setArchiveDefault(address).then(
    (timeline) => `Timeline ${timeline} is the backup's default.`,
    (error: Error) =>
      `Warning: cannot make this history the backup's default (${error.message}). Run etcdctl doctor later.`,
  );
}

function waitingLines(dataDir: string, { quarantine, comparison }: WaitingDirectory): string[] {
  const cause = `This member waits (${quarantine.code}): ${quarantine.reason}.`;
  if (comparison === undefined)
    return [cause, "Start it and all other members that are left, and repeat this command to see the choices."];

  const histories = comparison.histories.map((one, at) => `  ${describeHistory(one)}${at === 0 ? " (this one)" : ""}`);
  return [cause, "", "Histories:", ...histories, ...choiceLines(dataDir, comparison.choices)];
}

/** Describes the data of a member that does not wait, as far as the directory, the witness and the backup show. */
async function stoppedLines(dataDir: string, { timeoutMs, walDir, backupUrl }: DirectoryChoice): Promise<string[]> {
  const result = await whileStopped(dataDir, timeoutMs, () =>
    requestRecovery(requestPortsFor(dataDir), { dataDir, walDir, backupUrl, isDryRun: true }).catch((e: Error) => e),
  );
  if (!(result instanceof Error) && result.outcome === "noData") throw new Error(`${dataDir} holds no member's data`);

  const alone = { condition: "", isAlone: true };
  const choices: Choice[] = [
    {
      keep: "cluster",
      loses: "any write that only this member has",
      condition: "the others have a leader",
      isAlone: false,
    },
    { ...alone, keep: "backup", loses: "any write that the backup lacks", condition: "there is a continuous backup" },
  ];
  if (result instanceof Error)
    return [`This data cannot be used: ${result.message}.`, ...choiceLines(dataDir, choices)];

  const { plan, lines } = result;
  const loses = plan?.loss === "none" ? "" : "every write that this member lacks";
  const own: Choice = { ...alone, keep: "this", loses, condition: "half or more of the voters are lost for good" };
  const refusal = plan?.refusal === undefined ? [] : [`That is refused: ${plan.refusal}.`];
  const possible = [...(refusal.length === 0 ? [own] : []), ...choices, { ...alone, keep: "copy", loses: "" } as const];
  return ["With --keep this:", ...[...lines, ...refusal].map((line) => `  ${line}`), ...choiceLines(dataDir, possible)];
}

function choiceLines(dataDir: string, choices: readonly Choice[]): string[] {
  const effects = {
    this: "Goes on with this data",
    cluster: "Sets this data aside, and joins the cluster",
    backup: "Sets this data aside, and restores the backup",
    copy: "Makes this copy a separate cluster",
  };

  const lines = choices.flatMap(({ keep, loses, condition, isAlone }) => [
    `  ${recoverCommand(dataDir, keep)}`,
    `      ${effects[keep]}${isAlone ? ", as the only member" : ""}. ${loses ? `Can lose ${loses}` : "Loses no data"}.`,
    ...(condition ? [`      Only if ${condition}.`] : []),
  ]);
  return ["", "Choices:", ...lines];
}
