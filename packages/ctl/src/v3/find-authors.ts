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

/**
 * Returns the audit record of each change that has one, by revision. Warns about members whose log could not be
 * searched.
 */
export async function findAuthors(
  session: Session,
  { key, changes }: { readonly key: Uint8Array; readonly changes: readonly mvccpb.Event[] },
): Promise<Map<number, inspectpb.AuditedChange>> {
  const revisions = changes.slice(-revisionsMax).map(({ kv }) => kv?.modRevision ?? 0);
  const records = await queryMembers(session, { key, revisions });

  const authors = new Map(records.filter(({ revokedLease }) => revokedLease === "").map((one) => [one.revision, one]));
  const revocations = new Map(records.map((one) => [`${one.revision}/${one.revokedLease}`, one]));
  for (const [at, { type, kv }] of changes.entries()) {
    const lease = changes[at - 1]?.kv?.lease ?? 0n;
    const revocation = revocations.get(`${kv?.modRevision}/${lease.toString(16)}`);
    if (type === mvccpb.EventType.DELETE && revocation !== undefined && !authors.has(revocation.revision))
      authors.set(revocation.revision, revocation);
  }

  return authors;
}

async function queryMembers(
  session: Session,
  request: inspectpb.FindChangesRequest,
): Promise<inspectpb.AuditedChange[]> {
  const timeoutMs = session.flags.isSet("command-timeout") ? session.timeoutMs : searchTimeoutMs;
  const complaint = "failed to search the audit log";
  const first = await session.call(services.Audit.FindChanges, request, { timeoutMs, complaint });
  for (const warning of first.warnings) session.shell.err(`Warning: ${warning}\n`);
  if (first.coversCluster && first.searched) return first.changes;
  if (first.coversCluster) throw noAuditLog();

  const { members } = await session.call(services.Cluster.MemberList, {});
  const client = await session.client();
  const ask = async (endpoint: string) => {
    // Probe first, so that an unreachable member does not use up the search's long timeout.
    await client.call(services.Maintenance.Status, {}, { endpoint, timeoutMs: session.timeoutMs });
    return client.call(services.Audit.FindChanges, request, { endpoint, timeoutMs });
  };

  const searches = members.map(async ({ id, name, clientUrls: [endpoint] }) => {
    if (endpoint === undefined && id !== first.memberId) return undefined;
    try {
      const { searched, changes } = id === first.memberId ? first : await ask(endpoint!);
      if (searched) return changes;
      if (members.length > 1) session.shell.err(`Warning: member ${name} does not write an audit log to a file\n`);
    } catch (error) {
      session.shell.err(`Warning: ${complaint} of member ${name} (${session.reasonOf(error)})\n`);
    }
    return undefined;
  });
  const found = (await Promise.all(searches)).filter((changes) => changes !== undefined);
  if (found.length > 0) return found.flat();
  throw noAuditLog();
}

function noAuditLog(): ExitError {
  return commandError("--who needs an audit log: start the members with --audit-log FILE");
}
