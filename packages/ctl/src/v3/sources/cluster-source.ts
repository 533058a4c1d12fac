/** A live cluster as a source. It needs only etcd's Range and LeaseTimeToLive, and read permission for the keys that it reads. */
import { type EtcdClient, EtcdError, services } from "@etcd-ts/client";
import type { RangeRequest } from "@etcd-ts/proto";
import { ExitError, exitCodes } from "../../ports/index.ts";
import { bytesOf } from "../../text/index.ts";
import type { Session } from "../session.ts";
import { kineSource } from "./kine-source.ts";
import { readKeys } from "./read-keys.ts";
import type { Source } from "./source.ts";

/** Selects a cluster and the revision to read. */
export interface ClusterChoice {
  /** A key that the user may read, whether it exists or not. It is requested to learn the revision. */
  readonly readableKey: Uint8Array;
  /** Default: the endpoints of the global flags. */
  readonly endpoint?: string | undefined;
  /** Default: the cluster's current revision. */
  readonly revision?: number | undefined;
  /** Whether, without `revision`, each request may read the latest revision, where counting is fastest. */
  readonly followsLatest?: boolean | undefined;
}

/** A cluster at one revision, and its identity. */
export interface ClusterSource extends Source {
  readonly clusterId: bigint;
}

/** Connects to a cluster, and fixes the revision of all reads. */
export async function openCluster(session: Session, choice: ClusterChoice): Promise<ClusterSource> {
  const client = await clientOf(session, choice.endpoint);
  const options = { timeoutMs: session.timeoutMs };

  // Kine on PostgreSQL rejects the zero byte with which the range of all keys begins.
  const { readableKey } = choice;
  const key = readableKey.length <= 1 && !readableKey[0] ? bytesOf("/") : readableKey;
  const { header } = await client.call(services.KV.Range, { key, countOnly: true }, options);
  const { clusterId = 0n, revision: currentRevision = 0 } = header ?? {};
  const revision = choice.revision ?? currentRevision;

  const readRevision = choice.followsLatest === true ? (choice.revision ?? 0) : revision;
  const readPage = (request: Partial<RangeRequest>) =>
    client.call(services.KV.Range, { revision: readRevision, ...request }, options).catch((error: unknown) => {
      throw explained(error, { revision, currentRevision });
    });

  if (clusterId === 0n) {
    const { members } = await client.call(services.Cluster.MemberList, {}, options);
    if (members[0]?.name === "kine") return { ...kineSource(readPage, revision), clusterId };
  }

  return {
    clusterId,
    revision,
    read: (range, readOptions) => readKeys(readPage, { ...range, ...readOptions }),
    count: async (range) => (await readPage({ ...range, countOnly: true })).count,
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

/** Returns whether the user's roles do not allow a request. */
export function isDenied(error: unknown): error is EtcdError {
  return error instanceof EtcdError && error.code === "permissionDenied";
}

async function clientOf(session: Session, endpoint: string | undefined): Promise<EtcdClient> {
  // Prompt on stderr, because standard output carries data and is often redirected.
  session.promptsOnStderr = true;
  if (endpoint === undefined) return session.client();
  return session.connect({ ...(await session.cluster()), endpoints: [endpoint] });
}

/** Adds the next step to an error about a revision that cannot be read. */
function explained(
  error: unknown,
  { revision, currentRevision }: { revision: number; currentRevision: number },
): unknown {
  if (!(error instanceof EtcdError)) return error;

  const fail = (advice: string) => new ExitError(exitCodes.error, `${error.message}: ${advice}`);
  if (error.code === "futureRevision") return fail(`the cluster is at revision ${currentRevision}, before ${revision}`);
  if (error.code !== "compacted") return error;
  if (revision === currentRevision) return fail("a compaction interrupted the read; run the command again");
  return fail(`the cluster no longer has revision ${revision}; read it from a backup archive with --from URL`);
}
