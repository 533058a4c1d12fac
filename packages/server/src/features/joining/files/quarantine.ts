/**
 * `member/quarantine.json`: the durable refusal to start on a data directory, until `decide.ts` ends it.
 *
 * The operator's decision is an empty file next to it, which the server need not read, so root may create it. A
 * decision never applies to a later quarantine. A waiting server adds its latest comparison to the file, for
 * `etcdutl recover`, which has no credentials for the peer port.
 */
import * as v from "valibot";
import { fieldsOf, flag, listOf, maybe } from "../../../lib/json-schema.ts";
import { memberPaths } from "../../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../../ports/index.ts";
import { type Comparison, comparisonSchema } from "../decide/choices.ts";
import { type Quarantine, waitCodeOf } from "../decide/wait-causes.ts";

const decisions = ["rejoin", "keepData"] as const;

const quarantineSchema = v.object({
  code: maybe(v.string()),
  reason: maybe(v.string()),
  loses: v.fallback(v.string(), "any write that only this member has"),
  mayKeepData: flag,
  rivalId: maybe(v.string()),
  rivalUrls: listOf(v.string()),
  fence: maybe(v.string()),
  witnessId: maybe(v.string()),
  comparison: maybe(comparisonSchema),
  comparedMs: maybe(v.number()),
});

/** A quarantine as it is stored, with the last comparison of a waiting server and its time in Unix milliseconds. */
export interface StoredQuarantine extends Quarantine {
  readonly comparison?: Comparison | undefined;
  readonly comparedMs?: number | undefined;
}

/** Returns the quarantine of a data directory, if it has one. A malformed file also counts as a quarantine. */
export async function readQuarantine(disk: Disk, dataDir: string): Promise<StoredQuarantine | undefined> {
  const paths = memberPaths({ dataDir });
  const text = await readTextFile(disk, paths.quarantine);
  if (text === undefined) return undefined;

  const { code, reason = `${paths.quarantine} is malformed`, ...rest } = v.parse(quarantineSchema, fieldsOf(text));
  return { ...rest, code: waitCodeOf(code), reason, decision: await readDecision(disk, dataDir) };
}

/** Stores a new quarantine atomically and durably. */
export async function writeQuarantine(disk: Disk, dataDir: string, quarantine: Quarantine): Promise<void> {
  // Write any decision first, so that a crash between the two writes does not leave the member waiting.
  await writeDecision(disk, dataDir, quarantine.decision);
  await updateQuarantine(disk, dataDir, quarantine);
}

/** Replaces the record of a quarantine, and leaves the operator's decision as it is. */
export function updateQuarantine(disk: Disk, dataDir: string, quarantine: StoredQuarantine): Promise<void> {
  const text = `${JSON.stringify({ ...quarantine, decision: undefined })}\n`;
  return replaceTextFile(disk, { path: memberPaths({ dataDir }).quarantine, text });
}

/** Removes the quarantine durably, if there is one. */
export async function endQuarantine(disk: Disk, dataDir: string): Promise<void> {
  const { quarantine } = memberPaths({ dataDir });
  if ((await disk.stat(quarantine)) === undefined) return;

  await disk.remove(quarantine);
  await writeDecision(disk, dataDir, undefined);
}

/**
 * Stores an operator's decision, whether the server is waiting or stopped, and returns the quarantine. Rejects if the
 * directory is not quarantined, or if `keepsData` is set and the quarantine does not allow that.
 */
export async function requestRejoin(
  disk: Disk,
  { dataDir, keepsData }: { readonly dataDir: string; readonly keepsData: boolean },
): Promise<Quarantine> {
  const quarantine = await readQuarantine(disk, dataDir);
  if (quarantine === undefined) throw new Error(`${dataDir} is not quarantined: check --data-dir`);
  if (keepsData && quarantine.mayKeepData !== true) throw new Error(`cannot use --keep-data: ${quarantine.reason}`);

  await writeDecision(disk, dataDir, keepsData ? "keepData" : "rejoin");
  return quarantine;
}

/** Durably replaces the operator's decision, or withdraws it. */
export async function writeDecision(disk: Disk, dataDir: string, decision: Quarantine["decision"]): Promise<void> {
  const paths = memberPaths({ dataDir });
  for (const one of decisions) await disk.remove(paths.decision[one]);
  await disk.syncDirectory(paths.member);

  if (decision !== undefined) await replaceTextFile(disk, { path: paths.decision[decision], text: "" });
}

async function readDecision(disk: Disk, dataDir: string): Promise<Quarantine["decision"]> {
  const paths = memberPaths({ dataDir }).decision;
  for (const decision of decisions) if ((await disk.stat(paths[decision])) !== undefined) return decision;
  return undefined;
}
