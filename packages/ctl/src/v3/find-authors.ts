/**
 * Finds who made the changes to a key, from the audit logs. Each member logs only the requests that it served, so all
 * members are queried.
 */
import { services } from "@etcd-ts/client";
import { type inspectpb, mvccpb } from "@etcd-ts/proto";
import { commandError, type ExitError } from "../ports/index.ts";
import type { Session } from "./session.ts";

/** Maximum number of changes to look up, counted from the newest, so that their revisions fit in one request. */
const revisionsMax = 100_000;
/** The default timeout of a search. It is long, because a search may read a gigabyte of audit logs. */
const searchTimeoutMs = 60_000;
/** The number of revisions that an error message lists. */
const listedMax = 10;

interface AuthorSearch {
  readonly key: Uint8Array;
  /** The shown changes and the one before them, which name the lease that a deleted key had. */
  readonly changes: readonly mvccpb.Event[];
  /** The changes whose authors are wanted. */
  readonly shown: readonly mvccpb.Event[];
}

/**
 * Returns the audit record of each shown change that has one, by revision, and the error to exit with if an author is
 * unknown. Warns about members whose log could not be searched.
 */
export async function findAuthors(
  session: Session,
  { key, changes, shown }: AuthorSearch,
): Promise<{ authors: Map<number, inspectpb.AuditedChange>; failure: ExitError | undefined }> {
  const revisions = shown.map(({ kv }) => kv?.modRevision ?? 0);
  const found = await queryMembers(session, { key, revisions: revisions.slice(-revisionsMax) });
  const { changes: records, warnings } = found;
  for (const warning of warnings) session.shell.err(`Warning: ${warning}\n`);
  if (!found.searched) throw commandError("--who needs an audit log: start the members with --audit-log FILE");

  const authors = new Map(records.filter(({ revokedLease }) => revokedLease === "").map((one) => [one.revision, one]));
  const revocations = new Map(records.map((one) => [`${one.revision}/${one.revokedLease}`, one]));
  const expiries = new Set<number>();
  for (const [at, { type, kv }] of changes.entries()) {
    const revision = kv?.modRevision ?? 0;
    const lease = changes[at - 1]?.kv?.lease ?? 0n;
    if (type !== mvccpb.EventType.DELETE || lease === 0n || authors.has(revision)) continue;

    // An expiry is not audited, but a member that was not searched may have revoked the lease.
    const revocation = revocations.get(`${revision}/${lease.toString(16)}`);
    if (revocation !== undefined) authors.set(revision, revocation);
    else if (warnings.length === 0) expiries.add(revision);
  }

  const unknown = revisions.filter((revision) => !authors.has(revision) && !expiries.has(revision));
  return { authors, failure: unknown.length === 0 ? undefined : unknownAuthors(unknown, warnings) };
}

async function queryMembers(
  session: Session,
  request: inspectpb.FindChangesRequest,
): Promise<Pick<inspectpb.FindChangesResponse, "searched" | "changes" | "warnings">> {
  const timeoutMs = session.flags.isSet("command-timeout") ? session.timeoutMs : searchTimeoutMs;
  const complaint = "failed to search the audit log";
  const first = await session.call(services.Audit.FindChanges, request, { timeoutMs, complaint });
  if (first.coversCluster) return first;

  const { members } = await session.call(services.Cluster.MemberList, {});
  const client = await session.client();
  const ask = async (endpoint: string) => {
    // Probe first, so that an unreachable member does not use up the search's long timeout.
    await client.call(services.Maintenance.Status, {}, { endpoint, timeoutMs: session.timeoutMs });
    return client.call(services.Audit.FindChanges, request, { endpoint, timeoutMs });
  };

  const warnings: string[] = [];
  const searches = members.map(async ({ id, name, clientUrls: [endpoint] }) => {
    if (endpoint === undefined && id !== first.memberId) return undefined;
    try {
      const { searched, changes, memberId, coversCluster } = id === first.memberId ? first : await ask(endpoint!);
      // A proxy responds for all members.
      if (memberId !== id && !coversCluster) throw new Error(`its client URL ${endpoint} leads to another member`);
      if (searched) return changes;
      if (members.length > 1) warnings.push(`member ${name} does not write an audit log to a file`);
    } catch (error) {
      warnings.push(`${complaint} of member ${name} (${session.reasonOf(error)})`);
    }
    return undefined;
  });
  const found = (await Promise.all(searches)).filter((changes) => changes !== undefined);
  return { searched: found.length > 0, changes: found.flat(), warnings };
}

function unknownAuthors(revisions: readonly number[], warnings: readonly string[]): ExitError {
  const more = revisions.length > listedMax ? ` and ${revisions.length - listedMax} earlier ones` : "";
  const cause =
    warnings.length > 0
      ? "not every member's audit log was searched"
      : "no running member has a record. Search the audit logs of former members, and any archived files";
  return commandError(`unknown author of revision ${revisions.slice(-listedMax).join(", ")}${more}: ${cause}`);
}
