/** The Backup service, an extension to etcd's API: reports the status of this member's continuous backup. */
import { backupStatusResponse } from "../../features/backup/index.ts";
import { type Handlers, unary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Backup service. */
export function backupHandlers(member: V3Member): Handlers<"Backup"> {
  return {
    Status: unary((_request, reply) => reply(undefined, backupStatusResponse(member.backupStatus()))),
  };
}
