/**
 * The files behind `etcdutl recover-quorum`. `member/RECOVER_QUORUM` makes the next start force a new cluster, and is removed before
 * that member serves anyone. `recovery-tokens` lists the `--once` tokens that were used; it is outside `member`, so that it also
 * covers a later member on the same volume.
 */
import { memberPaths } from "../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../ports/index.ts";

/** The result of a recovery request. Only `scheduled` has an effect. */
export type RecoveryOutcome = "scheduled" | "tokenUsed" | "noData";

/** Makes the next start of a stopped member force a new cluster. The caller holds the lock of the data directory. */
export async function scheduleRecovery(
  disk: Disk,
  { dataDir, once }: { readonly dataDir: string; readonly once: string | undefined },
): Promise<RecoveryOutcome> {
  const path = `${dataDir}/recovery-tokens`;
  const used = (await readTextFile(disk, path)) ?? "";
  const line = JSON.stringify(once ?? "");
  if (once !== undefined && used.split("\n").includes(line)) return "tokenUsed";
  const { store } = memberPaths({ dataDir, walDir: undefined });
  const hasData = (await disk.stat(store)) !== undefined;
  // The request comes first: after a crash in between, a repeated command must still have its effect.
  if (hasData) await replaceTextFile(disk, { path: requestPath(dataDir), text: "" });
  if (once !== undefined) await replaceTextFile(disk, { path, text: `${used}${line}\n` });
  return hasData ? "scheduled" : "noData";
}

/** Returns whether the next start is to force a new cluster. */
export async function isRecoveryScheduled(disk: Disk, dataDir: string): Promise<boolean> {
  return (await disk.stat(requestPath(dataDir))) !== undefined;
}

/** Removes the recovery request durably. */
export async function endRecovery(disk: Disk, dataDir: string): Promise<void> {
  await disk.remove(requestPath(dataDir));
  await disk.syncDirectory(memberPaths({ dataDir, walDir: undefined }).member);
}

function requestPath(dataDir: string): string {
  return `${memberPaths({ dataDir, walDir: undefined }).member}/RECOVER_QUORUM`;
}
