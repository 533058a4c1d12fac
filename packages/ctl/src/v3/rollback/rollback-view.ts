/** Formats the result of a rollback: one line or record per key, and a summary. */

import { actionOf, type KeyChange, liveLeaseOf } from "@etcd-ts/data";
import { KeyValue } from "@etcd-ts/proto";
import { leaseName, messageJson, type View } from "../../print/index.ts";
import { changeLine, skipLine } from "../data/change-view.ts";

/** The changes that were made (in a dry run: that would be made), and those that were left out. */
export interface RollbackReport {
  readonly isDryRun: boolean;
  readonly toRevision: number;
  /** The cluster's revision before the rollback. */
  readonly fromRevision: number;
  /** The revision of the last write; 0 if there was none. */
  readonly revision: number;
  readonly changes: readonly KeyChange[];
  readonly expired: readonly KeyChange[];
  readonly leased: readonly KeyChange[];
  readonly conflicts: readonly KeyChange[];
}

/**
 * Shows a rollback as a diff. Keys and values are quoted, so any bytes are safe for a terminal. JSON has the whole
 * values.
 */
export function rollbackView(report: RollbackReport): View {
  const { isDryRun, toRevision, fromRevision, revision, changes, expired, leased, conflicts } = report;
  return {
    *simple() {
      for (const change of changes) yield changeLine(change);
      for (const { key, target } of expired)
        yield skipLine(key, `its lease ${leaseName(target?.lease ?? 0n)} no longer exists`);
      for (const change of leased)
        yield skipLine(change.key, `its lease ${leaseName(liveLeaseOf(change))} is live (see --include-leased)`);
      for (const { key } of conflicts) yield skipLine(key, "another client changed it meanwhile");
      yield `${summaryOf(report)}\n`;
    },
    json() {
      const head = { dry_run: isDryRun, to_revision: toRevision, from_revision: fromRevision, revision };
      const lists = Object.entries({ changes, expired, leased, conflicts }).map(
        ([name, list]) => `"${name}":[${list.map(jsonOf).join(",")}]`,
      );
      return `${JSON.stringify(head).slice(0, -1)},${lists.join(",")}}`;
    },
  };
}

function summaryOf(report: RollbackReport): string {
  const { isDryRun, toRevision, fromRevision, changes, expired, leased, conflicts } = report;
  const skipped = expired.length + leased.length + conflicts.length;
  if (changes.length + skipped === 0) return `Nothing to roll back: no key differs from revision ${toRevision}.`;
  const count = (action: string) => changes.filter((change) => actionOf(change) === action).length;
  const counts =
    `${count("create")} created, ${count("update")} updated, ${count("delete")} deleted, ` + `${skipped} skipped`;
  if (isDryRun) return `Dry run, nothing was changed. A rollback to revision ${toRevision} would have ${counts}.`;
  return `Rolled back from revision ${fromRevision} to revision ${toRevision}: ${counts}.`;
}

function jsonOf(change: KeyChange): string {
  const sides = Object.entries({ current: change.current, target: change.target }).flatMap(([name, kv]) =>
    kv === undefined ? [] : [`"${name}":${messageJson(KeyValue, kv)}`],
  );
  return `{"action":"${actionOf(change)}",${sides.join(",")}}`;
}
