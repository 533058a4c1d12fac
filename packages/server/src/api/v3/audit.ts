/**
 * The Audit service, an extension to etcd's API for `etcdctl history --who`. It reveals who uses the cluster, so it
 * requires the role `root`.
 */
import { inspectpb } from "@etcd-ts/proto";
import { answering, type Handlers } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Searches one or more audit logs. `isWanted` returns false once the client has cancelled. */
export type AuditSearch = (
  request: inspectpb.FindChangesRequest & { isWanted(): boolean },
) => Promise<Partial<inspectpb.FindChangesResponse>>;

/** Returns the handlers of the Audit service. `search` is undefined if there is no audit log to search. */
export function auditHandlers(member: V3Member, search: AuditSearch | undefined): Handlers<"Audit"> {
  return {
    FindChanges: answering(async (request, call) => {
      const found = await search?.({ ...request, isWanted: () => !call.cancelled });
      return inspectpb.FindChangesResponse.create({ ...found, memberId: member.header(0).memberId });
    }),
  };
}
