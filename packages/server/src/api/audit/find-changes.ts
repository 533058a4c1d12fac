/** Searches a member's audit log for the requests that changed a key, for `etcdctl history --who`. */
import { type inspectpb, services } from "@etcd-ts/proto";
import type { AuditEvent } from "./audit-event.ts";
import { keyText } from "./key-text.ts";

type Line = AuditEvent & Omit<inspectpb.AuditedChange, "revision" | "revokedLease">;

/**
 * Matches the revision in the line of a successful request. No key can imitate this text, because quotes in JSON
 * strings are escaped.
 */
const successfulRevision = /"revision":(\d+),(?:"changed":true,)?"result":"ok"/g;

/**
 * Returns the logged requests that created one of `revisions` and may have changed `key`. Lease revocations at those
 * revisions are included, because the log does not say whether they deleted the key. Files are searched newest first,
 * until one has a revision older than all wanted ones.
 */
export async function findChanges(
  files: AsyncIterable<AsyncIterable<string>>,
  { key, revisions, isWanted }: inspectpb.FindChangesRequest & { isWanted(): boolean },
): Promise<inspectpb.AuditedChange[]> {
  const wanted = new Set(revisions);
  const oldest = revisions.reduce((least, revision) => Math.min(least, revision), Number.POSITIVE_INFINITY);
  const text = keyText(key);
  const found = new Map<string, inspectpb.AuditedChange>();
  for await (const file of files) {
    let reachesBack = false;
    for await (const piece of file) {
      if (!isWanted()) return [];
      for (const { 1: digits, index } of piece.matchAll(successfulRevision)) {
        const revision = Number(digits);
        reachesBack ||= revision < oldest;
        const change = wanted.has(revision) ? changeOf(lineAt(piece, index), text) : undefined;
        if (change === undefined) continue;
        // A restored cluster may use a revision again. Keep the later line, which belongs to the current history.
        const id = `${revision}/${change.revokedLease}`;
        if (change.time >= (found.get(id)?.time ?? "")) found.set(id, change);
      }
    }
    if (reachesBack) break;
  }

  return [...found.values()];
}

function lineAt(piece: string, index: number): Line | undefined {
  try {
    return JSON.parse(piece.slice(piece.lastIndexOf("\n", index) + 1, piece.indexOf("\n", index))) as Line;
  } catch {
    // A power failure may leave an incomplete line.
    return undefined;
  }
}

function changeOf(line: (Line & { step?: string }) | undefined, key: string): inspectpb.AuditedChange | undefined {
  if (line === undefined) return undefined;
  const { revision = 0, time, user, certificate, address, actor = "", method, step = method, keys = [] } = line;
  const common = { revision, time, user, certificate, address, actor, method };
  if (step === services.Lease.LeaseRevoke.path) return { ...common, revokedLease: String(line.args?.["id"]) };
  const mayCover = line.moreKeys !== undefined || keys.some((one) => one.key === key || one.rangeEnd !== undefined);
  return line.changed === true && mayCover ? { ...common, revokedLease: "" } : undefined;
}
