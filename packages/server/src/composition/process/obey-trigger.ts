/** The first step of a pod's start: it carries out what an operator has written to the file `recover-quorum`. */
import { requestReplacement } from "../../features/joining/index.ts";
import type { RecoveryTrigger } from "../../features/recovery/index.ts";
import type { Disk, Logger } from "../../ports/index.ts";

interface TriggerParts {
  readonly disk: Disk;
  readonly log: Logger;
  readonly dataDir: string;
  /** Runs `etcdutl recover --keep backup`. */
  keepBackup(): Promise<unknown>;
}

/** Consumes the trigger file, if there is one. A restore that fails has changed nothing, and is only logged. */
export async function obeyTrigger(
  trigger: RecoveryTrigger,
  { disk, log, dataDir, keepBackup }: TriggerParts,
): Promise<void> {
  const keep = await trigger.consume();
  if (keep === "cluster") await requestReplacement(disk, dataDir);
  if (keep === "backup")
    await keepBackup().catch((error: Error) => log.error("failed to restore the backup", { error: error.message }));
}
