/**
 * The Audit service, an extension to etcd's API for `etcdctl history --who`. It reveals who uses the cluster, so it
 * requires the role `root`.
 */
import type { inspectpb } from "@etcd-ts/proto";
import { answering, type Handlers } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Searches this member's audit log. `isWanted` returns false once the client has cancelled. */
export type AuditSearch = (
  request: inspectpb.FindChangesRequest & { isWanted(): boolean },
) => Promise<Pick<inspectpb.FindChangesResponse, "searched" | "changes">>;

/** Returns the handlers of the Audit service. `search` is undefined if the member has no audit log. */
export function auditHandlers(member: V3Member, search: AuditSearch | undefined): Handlers<"Audit"> {
  return {
    FindChanges: answering(async (request, call) => {
      const own = { memberId: member.header(0).memberId, coversCluster: false, warnings: [] };
      if (search === undefined) return { searched: false, changes: [], ...own };
      return { ...(await search({ ...request, isWanted: () => !call.cancelled })), ...own };
    }),
  };
}
