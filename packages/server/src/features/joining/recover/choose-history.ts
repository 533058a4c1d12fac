/**
 * Implements `etcdutl recover`. For a waiting server, it reads that server's comparison and stores the operator's
 * decision without the lock of the directory, so the server goes on comparing meanwhile.
 */
import { waitMs } from "../../../lib/wait.ts";
import { memberPaths } from "../../../member/index.ts";
import type { Disk } from "../../../ports/index.ts";
import { type RecoveryOptions, type RequestPorts, requestRecovery } from "../../recovery/index.ts";
import { type Choice, type Keep, recoverCommand } from "../decide/choices.ts";
import { causeOf } from "../decide/wait-causes.ts";
import { removeJoinRequest, requestJoin } from "../files/join-intent.ts";
import {
  endQuarantine,
  readQuarantine,
  type StoredQuarantine,
  writeDecision,
  writeQuarantine,
} from "../files/quarantine.ts";
import { comparisonTiming } from "../joining-timing.ts";
import { stoppedLines, waitingLines } from "./choice-lines.ts";

/** The interfaces to one data directory. */
export interface ChoicePorts extends RequestPorts {
  /** Runs `use` under the lock of the directory. Rejects if a member keeps running on it. */
  whileStopped<Result>(use: () => Promise<Result>): Promise<Result>;
  /** Replaces the member's data with its backup, and returns the lines for the operator. The caller has the lock. */
  restoreBackup(): Promise<string[]>;
}

/** The flags of `etcdutl recover`. Without `keep`, it only lists the choices. */
export interface ChoiceOptions extends Pick<RecoveryOptions, "dataDir" | "walDir" | "backupUrl" | "acceptsLoss"> {
  readonly keep: Keep | undefined;
  /** Receives the lines for the operator, also those that precede a refusal. */
  onReport(lines: readonly string[]): void;
}

const pollMs = 250;
const others = "run etcdutl recover --keep cluster for each other member that does not join it by itself";

/**
 * Lists the choices for a data directory, or carries one out. Rejects, and changes nothing, if that cannot succeed now.
 */
export async function chooseHistory(ports: ChoicePorts, options: ChoiceOptions): Promise<void> {
  const { dataDir, keep, onReport } = options;
  const waiting = await readWaiting(ports, options);
  if (keep === undefined)
    return onReport(
      waiting ? waitingLines(dataDir, waiting) : await ports.whileStopped(() => stoppedLines(ports, options)),
    );

  const choice = waiting?.comparison?.choices.find((one) => one.keep === keep);
  const refusal = waiting && refusalOf(waiting, { keep, choice });
  if (refusal !== undefined) throw new Error(refusal);

  const isWaiting = waiting?.comparison !== undefined;
  const start = isWaiting ? "The waiting server goes on by itself." : "Start the member with its usual flags.";

  if (keep === "cluster") {
    if (waiting) await writeDecision(ports.disk, dataDir, "rejoin");
    else await ports.whileStopped(() => requestReplacement(ports.disk, dataDir));

    const moment = choice?.condition === "" ? "" : ` once ${choice?.condition ?? "the other members have a leader"}`;
    return onReport([`The member moves any data to a folder removed-* and joins as a new member${moment}.`, start]);
  }

  if (keep === "backup") {
    onReport(await ports.whileStopped(() => ports.restoreBackup()));
    return onReport([`${start} It is the only member of a new cluster, so ${others}.`]);
  }

  if (keep === "this" && waiting !== undefined && !(choice?.isAlone ?? needsRecovery(waiting))) {
    await writeDecision(ports.disk, dataDir, "keepData");
    return onReport([
      `The member goes on with this data. ${start}`,
      "Repeat the command for each member that still waits with the same history, and for no others.",
      ...(waiting.fence
        ? ["Writes are paused until the witness has shown this choice to the other side for 15 s."]
        : []),
    ]);
  }

  await recoverAlone(ports, { options, waiting });
  const startCopy =
    "Start this copy with other peer and client URLs, and without the original's --join or --backup-url.";
  if (keep === "copy") onReport([`${isWaiting ? start : startCopy} It becomes a separate cluster.`]);
  else onReport([`${start} It becomes the only member; then start the others, and ${others}.`]);
}

/**
 * Makes a stopped member that is not quarantined, or an empty directory, join as a new member once it reaches a leader.
 */
export async function requestReplacement(disk: Disk, dataDir: string): Promise<void> {
  const { store, damagedStore, wal } = memberPaths({ dataDir });
  const found = await Promise.all([store, damagedStore, wal].map((path) => disk.stat(path)));
  if (found.every((one) => one === undefined)) return requestJoin(disk, dataDir, []);

  const reason = "an operator has chosen the cluster's data over this member's";
  const loses = "any write that only this member has";
  await writeQuarantine(disk, dataDir, { code: "replaced", reason, loses, mayKeepData: true, decision: "rejoin" });
}

/** Withdraws a decision that the server has not carried out yet. Returns whether there was one. */
export async function withdrawDecision(disk: Disk, dataDir: string): Promise<boolean> {
  const quarantine = await readQuarantine(disk, dataDir);
  if (quarantine?.decision === undefined) return removeJoinRequest(disk, dataDir);

  if (quarantine.code === "replaced") await endQuarantine(disk, dataDir);
  else await writeDecision(disk, dataDir, undefined);
  return true;
}

/**
 * Returns the quarantine of the directory, with a comparison only if its server is running. Before `--keep this` is
 * refused or removes the other members, it awaits the next comparison, because the operator may have just stopped or
 * started some. It does the same for `--keep backup`, which the operator may have just chosen on another member.
 */
async function readWaiting(
  { disk, clock }: ChoicePorts,
  { dataDir, keep }: ChoiceOptions,
): Promise<StoredQuarantine | undefined> {
  const endMs = clock.nowMs() + comparisonTiming.settleMs;

  for (let isFirst = true; ; isFirst = false) {
    const stored = await readQuarantine(disk, dataDir);
    if (stored === undefined && !isFirst) throw new Error(`the member of ${dataDir} no longer waits`);
    if (stored === undefined) return undefined;
    if (Math.abs(clock.wallMs() - (stored.comparedMs ?? 0)) >= comparisonTiming.staleMs)
      return { ...stored, comparison: undefined };

    const choice = keep === "this" ? stored.comparison?.choices.find((one) => one.keep === keep) : undefined;
    const mayRestart = choice?.isAlone === true && causeOf(stored.code).keptBy === "majority";
    const mayBeSecond = keep === "backup" && stored.comparison?.histories.every(({ isServing }) => !isServing);
    if (!(choice?.condition || mayRestart || mayBeSecond) || clock.nowMs() >= endMs) return stored;
    await waitMs(clock, pollMs);
  }
}

/**
 * Returns why a choice cannot succeed on a quarantined directory. `choice` is the server's offer, if it has made one.
 */
function refusalOf(
  { code, reason, comparison }: StoredQuarantine,
  { keep, choice }: { readonly keep: Keep; readonly choice: Choice | undefined },
): string | undefined {
  const { keptBy } = causeOf(code);
  const isWithheld = comparison !== undefined && choice === undefined;
  const serving = comparison?.histories.find(({ isServing }) => isServing);

  switch (keep) {
    case "cluster":
      return undefined;
    case "backup":
      return (
        serving && `a cluster serves on ${serving.hosts.join(", ")}: join it with --keep cluster, or stop it first`
      );
    case "copy":
      if (!isWithheld) return undefined;
      return "this server has the address of the original member: stop it, and give the copy other URLs";
    case "this":
      if (keptBy === "never" || isWithheld) return `this data cannot be kept: ${reason}`;
      if (choice?.condition) return `this data can be kept only if ${choice.condition}`;
      if (choice !== undefined || keptBy !== "majority") return undefined;
      return "start this member and all others that are left, so that it can compare its data with theirs";
  }
}

function needsRecovery({ code, mayKeepData }: StoredQuarantine): boolean {
  return causeOf(code).keptBy === "recovery" || mayKeepData !== true;
}

/** Requests the quorum recovery that makes the member the only one, of its own cluster or of a separate one. */
async function recoverAlone(
  ports: ChoicePorts,
  { options, waiting }: { readonly options: ChoiceOptions; readonly waiting: StoredQuarantine | undefined },
): Promise<void> {
  const { dataDir, keep, onReport } = options;
  const takesWitness = keep === "this" && waiting !== undefined && causeOf(waiting.code).hasLostWitness === true;
  const request = {
    ...options,
    isDrill: keep === "copy",
    acceptsLoss: options.acceptsLoss === true || takesWitness,
    isImmediate: waiting?.comparison !== undefined,
    renewsWitness: true,
  };

  const { outcome, plan, lines, backup } = await ports.whileStopped(async () => {
    if (waiting !== undefined) await writeDecision(ports.disk, dataDir, undefined);
    return requestRecovery(ports, request);
  });

  // The report compares the data with its cluster's, which a separate copy leaves alone.
  if (keep !== "copy") onReport(lines);
  if (outcome === "refused") throw new Error(`refused the recovery: ${plan?.refusal}`);
  if (outcome !== "scheduled") throw new Error(`${dataDir} holds no member's data`);

  const isBehind = backup !== undefined && !(backup instanceof Error) && backup.index > (plan?.index ?? 0);
  if (isBehind && keep === "this" && !request.isImmediate)
    onReport([`Until you start the member, this keeps the later writes instead: ${recoverCommand(dataDir, "backup")}`]);
}
