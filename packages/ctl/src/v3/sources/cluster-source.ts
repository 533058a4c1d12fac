/**
 * Implements `Source` for a live cluster. It needs only Range, LeaseTimeToLive, MemberList (for kine) and permission to
 * read the keys.
 */
import { browse, EtcdError, type RawClient, readKeys, services } from "@etcd-ts/client";
import type { RangeRequest } from "@etcd-ts/proto";
import { commandError } from "../../ports/index.ts";
import { bytesOf } from "../../text/index.ts";
import { fetchHeldKinds } from "../left-out.ts";
import type { Session } from "../session.ts";
import { kineSource } from "./kine-source.ts";
import type { Source } from "./source.ts";

/** Selects a cluster and the revision to read. */
export interface ClusterChoice {
  /**
   * A key that the user has permission to read, and that need not exist. A Range request for it returns the cluster's
   * current revision.
   */
  readonly readableKey: Uint8Array;
  /** The endpoint to connect to. Default: the endpoints of the global flags. */
  readonly endpoint?: string | undefined;
  /** The revision to read. Default: the cluster's current revision. */
  readonly revision?: number | undefined;
  /** Whether a member may respond from its local state, without a quorum. */
  readonly serializable?: boolean | undefined;
}

/** A `Source` that reads a live cluster, with the ID of that cluster. */
export interface ClusterSource extends Source {
  readonly clusterId: bigint;
}

/** Connects to a cluster, and returns a source whose reads all use one revision. */
export async function openCluster(session: Session, choice: ClusterChoice): Promise<ClusterSource> {
  const client = await clientOf(session, choice.endpoint);
  const options = { timeoutMs: session.timeoutMs };

  // Use "/" in place of an empty key or "\0", because Kine on PostgreSQL rejects a zero byte.
  const { readableKey, serializable = false } = choice;
  const key = readableKey.length <= 1 && !readableKey[0] ? bytesOf("/") : readableKey;
  const { header } = await client.call(services.KV.Range, { key, countOnly: true, serializable }, options);
  const { clusterId = 0n, revision: currentRevision = 0 } = header ?? {};
  const revision = choice.revision ?? currentRevision;

  const readPage = (request: Partial<RangeRequest>) =>
    client.call(services.KV.Range, { revision, serializable, ...request }, options).catch((error: unknown) => {
      throw explained(error, { revision, currentRevision });
    });

  if (clusterId === 0n) {
    const { members } = await client.call(services.Cluster.MemberList, {}, options);
    if (members[0]?.name === "kine") return { ...kineSource(readPage, revision), clusterId, heldKinds: async () => [] };
  }

  return {
    clusterId,
    revision,
    read: (range, readOptions) => readKeys(readPage, { ...range, ...readOptions }),
    async *browse(request) {
      try {
        yield* browse(client.caller, { ...request, revision, serializable }, options);
      } catch (error) {
        throw explained(error, { revision, currentRevision });
      }
    },
    count: async (range) => (await readPage({ ...range, countOnly: true })).count,
    heldKinds: () => fetchHeldKinds(client, session.timeoutMs),
    async ttlOf(id) {
      try {
        return (await client.call(services.Lease.LeaseTimeToLive, { id }, options)).grantedTtl;
      } catch (error) {
        if (isDenied(error)) return undefined;
        throw error;
      }
    },
  };
}

/** Returns whether an error is etcd's "permission denied". */
export function isDenied(error: unknown): error is EtcdError {
  return error instanceof EtcdError && error.code === "permissionDenied";
}

async function clientOf(session: Session, endpoint: string | undefined): Promise<RawClient> {
  // Prompt on stderr, because standard output carries data and is often redirected.
  session.promptsOnStderr = true;
  if (endpoint === undefined) return session.client();
  return session.connect({ ...(await session.cluster()), endpoints: [endpoint] });
}

/** Adds advice for the user to an error about a compacted or future revision. Returns other errors unchanged. */
function explained(
  error: unknown,
  { revision, currentRevision }: { revision: number; currentRevision: number },
): unknown {
  if (!(error instanceof EtcdError)) return error;

  const fail = (advice: string) => commandError(`${error.message}: ${advice}`);
  if (error.code === "futureRevision") return fail(`the cluster is at revision ${currentRevision}, before ${revision}`);
  if (error.code !== "compacted") return error;
  if (revision === currentRevision) return fail("a compaction interrupted the read; run the command again");
  return fail(`the cluster no longer has revision ${revision}; read it from a backup archive with --from URL`);
}
