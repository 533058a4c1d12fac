/** The Backup service, an extension to etcd's API: reports the status of this member's continuous backup. */
import { backupStatusResponse } from "../../features/backup/index.ts";
import { type Handlers, unary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

const replicaProblem =
  "a replica uploads and checks no backup until it is promoted: " + 'ask the primary, or run "etcdctl replica status"';

/** Returns the handlers of the Backup service. */
export function backupHandlers(member: V3Member): Handlers<"Backup"> {
  return {
    Status: unary((_request, reply) => {
      const status = backupStatusResponse(member.backupStatus());
      // This is no failure of the member, so metrics and `doctor` do not report it.
      const isSuspended = status.url !== "" && member.isReadOnly;
      reply(undefined, isSuspended ? { ...status, error: replicaProblem } : status);
    }),
  };
}
