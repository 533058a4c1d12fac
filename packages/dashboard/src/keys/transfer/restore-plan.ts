/**
 * Plans the restore of deleted keys. It only creates keys, each on the condition that it does not exist, so it cannot
 * delete or overwrite the work of another client.
 */
import { planRollback } from "@etcd-ts/data";
import { type Connection, type DeletedScope, deletedPages, type KeyVersion, Leases } from "../../api/index.ts";
import { counted, formatCount } from "../../lib/format.ts";
import type { RemovalStep } from "../key-space.ts";
import { checkSize, readVersions, recordOverheadBytes } from "./read-records.ts";
import type { Plan } from "./write-plan.ts";

/** The deleted keys to restore. For an undo, `steps` limits them to those that one Delete all removed. */
export interface RestoreScope extends DeletedScope {
  readonly steps?: readonly RemovalStep[];
}

/** Reads the last value of each deleted key. Writes nothing. */
export async function planRestore(connection: Connection, scope: RestoreScope, signal: AbortSignal): Promise<Plan> {
  const { versions, compactRevision } = await findLastVersions(connection, scope, signal);
  const records = await readVersions(connection, { versions, signal });

  const leases = new Leases(connection);
  const { changes, expired, leased } = await planRollback({
    current: [],
    target: records,
    toRevision: scope.since - 1,
    leaseExists: async (id) => {
      signal.throwIfAborted();
      return (await leases.grantedSeconds(id)) > 0;
    },
    restoresExpired: false,
    includesLeased: false,
  });

  const skipped = [
    ...expired.map(({ key }) => ({ key, reason: "its lease no longer exists" })),
    ...leased.map(({ key }) => ({ key, reason: "its lease is live, and a client may rely on its deletion" })),
  ];
  const warnings = warningsOf(scope, { foundCount: records.length, compactRevision });
  return { kind: "restore", subject: "deleted keys", changes, skipped, unchangedCount: 0, warnings };
}

/** Returns each deleted key with the revision before its deletion. */
async function findLastVersions(connection: Connection, scope: RestoreScope, signal: AbortSignal) {
  const wanted = scope.steps && new Set(scope.steps.map(({ revision }) => revision));
  const versions: KeyVersion[] = [];
  let compactRevision = 0;

  for await (const page of deletedPages(connection, scope, signal)) {
    compactRevision = page.compactRevision;
    for (const { key, revision } of page.keys)
      if (wanted?.has(revision) ?? true) versions.push({ key, revision: revision - 1 });
    checkSize(versions.length * recordOverheadBytes);
  }
  return { versions, compactRevision };
}

function warningsOf(
  { since, steps = [] }: RestoreScope,
  { foundCount, compactRevision }: { readonly foundCount: number; readonly compactRevision: number },
): string[] {
  const warnings: string[] = [];
  if (since > 0 && since <= compactRevision) warnings.push(compactionWarning(compactRevision));

  const uncompacted = steps.filter(({ revision }) => revision > compactRevision);
  const writtenCount = uncompacted.reduce((sum, { count }) => sum + count, 0) - foundCount;
  if (writtenCount > 0) warnings.push(`Left alone: ${counted(writtenCount, "key")} written since the deletion.`);
  return warnings;
}

/** Returns the sentence that says which deleted keys a compaction has made unrecoverable. */
export function compactionWarning(compactRevision: number): string {
  const lost = "Keys that were deleted up to then can be restored only from a backup, with etcdctl rollback --from.";
  return `The history was compacted at revision ${formatCount(compactRevision)}. ${lost}`;
}
