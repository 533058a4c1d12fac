/** The Backup service, an extension to etcd's API: reports the continuous backup of this member. */
import { backuppb, services } from "@etcd-ts/proto";
import { serveUnary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Registers the Status call of the Backup service. */
export function registerBackup(router: V3Router, member: Pick<V3Member, "backupStatus">): void {
  serveUnary(router, services.Backup.Status, (_request, reply) => {
    const status = member.backupStatus();
    if (status === undefined) return reply(undefined, backuppb.BackupStatusResponse.create({}));
    reply(undefined, {
      ...status,
      uploading: status.isUploading,
      lagMs: Math.round(status.lagMs),
      error: status.error ?? "",
    });
  });
}
