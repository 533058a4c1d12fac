/** The Backup service, an extension to etcd's API: reports the continuous backup of this member. */
import { backuppb } from "@etcd-ts/proto";
import { type Handlers, unary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Backup service. */
export function backupHandlers(member: V3Member): Handlers<"Backup"> {
  return {
    Status: unary((_request, reply) => {
      const status = member.backupStatus();
      if (status === undefined) return reply(undefined, backuppb.BackupStatusResponse.create({}));
      reply(undefined, {
        ...status,
        uploading: status.isUploading,
        lagMs: Math.round(status.lagMs),
        error: status.error ?? "",
      });
    }),
  };
}
