/**
 * `member/quarantine.json`: the durable refusal to start on a data directory, until an operator runs `etcdutl rejoin`.
 *
 * The operator's decision is an empty file next to it, which the server need not read, so root may create it. A decision
 * never applies to a later quarantine.
 */
import { shellWord } from "../../lib/shell-word.ts";
import { waitMs } from "../../lib/wait.ts";
import { type MemberPorts, memberPaths } from "../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { fieldsOf } from "./protocol.ts";
import type { QuarantinedDirectories, Waiting, WaitingReport } from "./waiting.ts";

const decisions = ["rejoin", "keepData"] as const;

/** The reason why a data directory must not be used. */
export interface Quarantine extends Omit<WaitingReport, "command" | "directories"> {
  /** Whether `etcdutl rejoin --keep-data` may overrule the quarantine. */
  readonly mayKeepData?: boolean;
  /** The ID of the other cluster that caused the quarantine, if there is one. */
  readonly rivalId?: string | undefined;
  /** The witness's fence that caused the quarantine, if there is one. `--keep-data` overrules that fence and no other. */
  readonly fence?: string | undefined;
  /** The hexadecimal ID of the witness that has that fence. */
  readonly witnessId?: string | undefined;
  readonly decision?: (typeof decisions)[number] | undefined;
}

/** Thrown to abort the start of a member. `Joining` then stores the quarantine and waits. */
export class QuarantineError extends Error {
  override readonly name = "QuarantineError";
  readonly quarantine: Quarantine;

  constructor(quarantine: Quarantine) {
    super(quarantine.reason);
    this.quarantine = quarantine;
  }
}

/** The arguments of `awaitDecision`: the quarantined data directory, and how the server reports that it is waiting. */
export interface DecisionWait {
  readonly dataDir: string;
  /** The paths that the server reports while it waits. */
  readonly directories: QuarantinedDirectories;
  /** Whether the server has `--join`. */
  readonly canJoin: boolean;
  readonly waiting: Waiting;
  /**
   * Resolves with the command that the operator should run now, and a description of the data that the command discards. It is
   * called at every poll.
   */
  nextStep(quarantine: Quarantine): Promise<Pick<WaitingReport, "command" | "loses">>;
}

const pollMs = 1_000;

/** Returns the quarantine of a data directory, if it has one. A malformed file also counts as a quarantine. */
export async function readQuarantine(disk: Disk, dataDir: string): Promise<Quarantine | undefined> {
  const text = await readTextFile(disk, pathOf(dataDir));
  if (text === undefined) return undefined;

  const { code, reason, loses, mayKeepData, rivalId, fence, witnessId } = fieldsOf(text);
  return {
    code: typeof code === "string" ? code : "unknown",
    reason: typeof reason === "string" ? reason : `${pathOf(dataDir)} is malformed`,
    loses: typeof loses === "string" ? loses : "any write that only this member has",
    mayKeepData: mayKeepData === true,
    rivalId: typeof rivalId === "string" ? rivalId : undefined,
    fence: typeof fence === "string" ? fence : undefined,
    witnessId: typeof witnessId === "string" ? witnessId : undefined,
    decision: await readDecision(disk, dataDir),
  };
}

/** Stores a quarantine atomically and durably. */
export async function writeQuarantine(disk: Disk, dataDir: string, quarantine: Quarantine): Promise<void> {
  await removeDecision(disk, dataDir);

  // If the quarantine comes with a decision, write the decision first, so that a crash between the two writes does not leave the
  // member waiting.
  const { decision, ...fields } = quarantine;
  if (decision !== undefined) await replaceTextFile(disk, { path: pathOf(dataDir, decision), text: "" });
  await replaceTextFile(disk, { path: pathOf(dataDir), text: `${JSON.stringify(fields)}\n` });
}

/** Removes the quarantine durably, if there is one. */
export async function endQuarantine(disk: Disk, dataDir: string): Promise<void> {
  if ((await disk.stat(pathOf(dataDir))) === undefined) return;

  await disk.remove(pathOf(dataDir));
  await removeDecision(disk, dataDir);
}

/**
 * Implements `etcdutl rejoin`, whether the server is waiting or stopped. Returns the `Quarantine` record. Rejects if the directory
 * is not quarantined, or if `keepsData` is set and the quarantine does not allow that.
 */
export async function requestRejoin(
  disk: Disk,
  { dataDir, keepsData }: { readonly dataDir: string; readonly keepsData: boolean },
): Promise<Quarantine> {
  const quarantine = await readQuarantine(disk, dataDir);
  if (quarantine === undefined) throw new Error(`${dataDir} is not quarantined: check --data-dir`);
  if (keepsData && quarantine.mayKeepData !== true) throw new Error(`cannot use --keep-data: ${quarantine.reason}`);

  await removeDecision(disk, dataDir);
  await replaceTextFile(disk, { path: pathOf(dataDir, keepsData ? "keepData" : "rejoin"), text: "" });
  return quarantine;
}

/** Waits without a limit for the operator's decision. Returns the decided quarantine, or undefined if there is no quarantine. */
export async function awaitDecision(
  { disk, clock }: Pick<MemberPorts, "disk" | "clock">,
  { dataDir, directories, nextStep, canJoin, waiting }: DecisionWait,
): Promise<Quarantine | undefined> {
  for (; ; await waitMs(clock, pollMs)) {
    const quarantine = await readQuarantine(disk, dataDir);
    const decision = quarantine?.decision;

    // `rejoin` empties the member, so it needs --join. Otherwise the member would bootstrap again from its --initial-cluster.
    if (quarantine === undefined || decision === "keepData" || (decision === "rejoin" && canJoin)) {
      await waiting.clear();
      return quarantine;
    }

    const reason = canJoin ? quarantine.reason : `${quarantine.reason}; to rejoin, also restart it with --join`;
    await waiting.set({ code: quarantine.code, reason, ...(await nextStep(quarantine)), directories });
  }
}

/** Returns the shell command that runs a subcommand of `etcdutl` on a data directory. */
export function etcdutlCommand(subcommand: string, dataDir: string): string {
  return `etcdutl ${subcommand} --data-dir ${shellWord(dataDir)}`;
}

async function readDecision(disk: Disk, dataDir: string): Promise<Quarantine["decision"]> {
  for (const decision of decisions) if ((await disk.stat(pathOf(dataDir, decision))) !== undefined) return decision;
  return undefined;
}

async function removeDecision(disk: Disk, dataDir: string): Promise<void> {
  for (const decision of decisions) await disk.remove(pathOf(dataDir, decision));
  await disk.syncDirectory(memberPaths({ dataDir, walDir: undefined }).member);
}

/** Returns the path of the quarantine file or, with `decision`, of the file that records that decision. */
function pathOf(dataDir: string, decision?: Quarantine["decision"]): string {
  const paths = memberPaths({ dataDir });
  return decision === undefined ? paths.quarantine : paths.decision[decision];
}
