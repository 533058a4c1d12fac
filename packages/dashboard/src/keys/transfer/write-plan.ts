/** Writes exactly the changes that the preview of an import or a restore has shown. */
import { actionOf, batchChanges, guardRevision, type KeyChange } from "@etcd-ts/data";
import { type Connection, explain, KeyValues } from "../../api/index.ts";
import { fromArray } from "../../lib/byte-string.ts";
import { counted, formatCount } from "../../lib/format.ts";
import { TransferError } from "./read-records.ts";

/** The writes of an import or a restore, and the keys that it leaves alone. */
export interface Plan {
  readonly kind: "import" | "restore";
  /** The source of the keys in messages, such as the name of a file. */
  readonly subject: string;
  readonly changes: readonly KeyChange[];
  readonly skipped: readonly { readonly key: Uint8Array; readonly reason: string }[];
  readonly unchangedCount: number;
  readonly warnings: readonly string[];
}

/** The account of what was written, as a sentence for the user. */
export interface WriteReport {
  readonly text: string;
  readonly isComplete: boolean;
}

const wording = {
  import: { done: "Imported", again: "Import the file again" },
  restore: { done: "Restored", again: "Restore them again" },
} as const;

interface WriteOptions {
  readonly plan: Plan;
  readonly signal: AbortSignal;
  readonly onEnded: (report: WriteReport) => void;
}

/**
 * Writes the planned changes in batches. Stops before a batch in which a key has changed since the plan was made. The
 * error reports how many keys were written, and so does `onEnded`.
 */
export async function writePlan(connection: Connection, { plan, signal, onEnded }: WriteOptions): Promise<void> {
  const { kind, subject, changes } = plan;
  const keyValues = new KeyValues(connection);
  let writtenCount = 0;

  try {
    for await (const batch of batchChanges(changes)) {
      signal.throwIfAborted();
      const writes = batch.changes.map((change) => ({
        key: fromArray(change.key),
        value: change.target && fromArray(change.target.value),
        seenRevision: guardRevision(change),
      }));

      if (!(await keyValues.writeAll(writes)))
        throw new TransferError("Another client changed a key after the preview.");
      writtenCount += writes.length;
    }
  } catch (error) {
    const progress = `The ${kind} stopped after ${formatCount(writtenCount)} of ${counted(changes.length, "change")}.`;
    onEnded({ text: `${subject}: ${progress} ${wording[kind].again} to finish it.`, isComplete: false });
    throw new TransferError(`${explain(error)} ${progress} The preview now shows what is left.`);
  }

  onEnded({ text: `${wording[kind].done} ${subject}: ${tallyOf(plan)}.`, isComplete: true });
}

function tallyOf({ changes, unchangedCount, skipped }: Plan): string {
  const countOf = (action: string) => changes.filter((change) => actionOf(change) === action).length;
  const counts = {
    created: countOf("create"),
    updated: countOf("update"),
    deleted: countOf("delete"),
    unchanged: unchangedCount,
    skipped: skipped.length,
  };
  return Object.entries(counts)
    .map(([name, count]) => `${formatCount(count)} ${name}`)
    .join(", ");
}
