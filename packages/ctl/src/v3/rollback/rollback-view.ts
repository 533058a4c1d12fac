/** Formats the result of a rollback: one line or record per key, and a summary. */
import { KeyValue } from "@etcd-ts/proto";
import { leaseName, messageJson, type View } from "../../print/index.ts";
import { goQuote } from "../../text/index.ts";
import { type KeyChange, liveLeaseOf } from "./plan-rollback.ts";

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

const shownBytesMax = 64;
const signs = { create: "+", update: "~", delete: "-" } as const;

/** Shows a rollback as a diff. Keys and values are quoted, so any bytes are safe for a terminal. JSON has the whole values. */
export function rollbackView(report: RollbackReport): View {
  const { isDryRun, toRevision, fromRevision, revision, changes, expired, leased, conflicts } = report;
  return {
    *simple() {
      for (const change of changes) yield `${signs[actionOf(change)]} ${goQuote(change.key)} ${valuesOf(change)}\n`;
      for (const { key, target } of expired)
        yield `! ${goQuote(key)} skipped: its lease ${leaseName(target?.lease ?? 0n)} no longer exists\n`;
      for (const change of leased)
        yield `! ${goQuote(change.key)} skipped: its lease ${leaseName(liveLeaseOf(change))} is live (see --include-leased)\n`;
      for (const { key } of conflicts) yield `! ${goQuote(key)} skipped: another client changed it meanwhile\n`;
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
  const counts = `${count("create")} created, ${count("update")} updated, ${count("delete")} deleted, ${skipped} skipped`;
  if (isDryRun) return `Dry run, nothing was changed. A rollback to revision ${toRevision} would have ${counts}.`;
  return `Rolled back from revision ${fromRevision} to revision ${toRevision}: ${counts}.`;
}

function actionOf({ current, target }: KeyChange): keyof typeof signs {
  return current === undefined ? "create" : target === undefined ? "delete" : "update";
}

function valuesOf({ current, target }: KeyChange): string {
  // Long values are shown from just before their first difference.
  const first = current && target ? current.value.findIndex((byte, at) => byte !== target.value[at]) : 0;
  const differsAt = first >= 0 ? first : (current?.value.length ?? 0);
  const from = differsAt < shownBytesMax ? 0 : differsAt - shownBytesMax / 4;
  return [current, target].flatMap((kv) => (kv === undefined ? [] : [excerptOf(kv, from)])).join(" -> ");
}

function excerptOf({ value, lease }: KeyValue, from: number): string {
  const to = from + shownBytesMax;
  const text = `${from > 0 ? "..." : ""}${goQuote(value.subarray(from, to))}${value.length > to ? "..." : ""}`;
  const size = value.length > shownBytesMax ? ` (${value.length} bytes)` : "";
  return `${text}${size}${lease === 0n ? "" : ` (lease ${leaseName(lease)})`}`;
}

function jsonOf(change: KeyChange): string {
  const sides = Object.entries({ current: change.current, target: change.target }).flatMap(([name, kv]) =>
    kv === undefined ? [] : [`"${name}":${messageJson(KeyValue, kv)}`],
  );
  return `{"action":"${actionOf(change)}",${sides.join(",")}}`;
}
