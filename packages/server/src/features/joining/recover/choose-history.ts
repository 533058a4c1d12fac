/**
 * Implements `etcdutl recover`. For a waiting server, it reads that server's comparison and stores the operator's
 * decision without the lock of the directory, so the server goes on comparing meanwhile.
 */

import { waitMs } from "../../../lib/wait.ts";
import { memberPaths } from "../../../member/index.ts";
import type { Disk } from "../../../ports/index.ts";
import { onlyOnce } from "../../recovery/index.ts";
import { causeOf } from "../decide/wait-causes.ts";
import { removeJoinRequest } from "../files/join-intent.ts";
import { readWaitRecord, removeWaitRecord, type StoredWaitRecord, writeDecision } from "../files/wait-record.ts";
import { comparisonTiming } from "../joining-timing.ts";
import { stoppedLines, waitingLines } from "./choice-lines.ts";
import { type ChoiceOptions, type ChoicePorts, choiceIn, choiceTable } from "./choice-table.ts";

const pollMs = 250;

/**
 * Lists the choices for a data directory, or carries one out. Rejects, and changes nothing, if that cannot succeed now.
 */
export async function chooseHistory(ports: ChoicePorts, options: ChoiceOptions): Promise<void> {
  const { disk } = ports;
  const { dataDir, keep, once, onReport } = options;
  if (once === undefined) return listOrChoose(ports, options);

  const isNew = await onlyOnce(disk, { dataDir, once }, async () => {
    if (keep === "backup" || (await disk.stat(memberPaths({ dataDir }).store))) await listOrChoose(ports, options);
    else onReport([`Nothing to do: ${dataDir} holds no member's data.`]);
  });
  if (!isNew) onReport([`Nothing to do: token ${once} has been used.`]);
}

async function listOrChoose(ports: ChoicePorts, options: ChoiceOptions): Promise<void> {
  const { dataDir, keep, onReport } = options;
  const waiting = await readWaiting(ports, options);
  if (keep === undefined)
    return onReport(
      waiting ? waitingLines(dataDir, waiting) : await ports.whileStopped(() => stoppedLines(ports, options)),
    );

  const choice = choiceIn(waiting, keep);
  if (choice.refusal !== undefined) throw new Error(choice.refusal);
  onReport(await choiceTable[keep].carryOut(ports, { options, waiting, choice }));
}

/** Withdraws a decision that the server has not carried out yet. Returns whether there was one. */
export async function withdrawDecision(disk: Disk, dataDir: string): Promise<boolean> {
  const waitRecord = await readWaitRecord(disk, dataDir);
  if (waitRecord?.decision === undefined) return removeJoinRequest(disk, dataDir);

  if (waitRecord.code === "replaced") await removeWaitRecord(disk, dataDir);
  else await writeDecision(disk, dataDir, undefined);
  return true;
}

/**
 * Returns the wait record of the directory, with a comparison only if its server is running. Before `--keep this` is
 * refused or removes the other members, it awaits the next comparison, because the operator may have just stopped or
 * started some. It does the same for `--keep backup`, which the operator may have just chosen on another member.
 */
async function readWaiting(
  { disk, clock }: ChoicePorts,
  { dataDir, keep }: ChoiceOptions,
): Promise<StoredWaitRecord | undefined> {
  const endMs = clock.nowMs() + comparisonTiming.settleMs;

  for (let isFirst = true; ; isFirst = false) {
    const stored = await readWaitRecord(disk, dataDir);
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
