/** Connects continuous backup to the components of a member. */

import type { Member } from "../member/index.ts";
import { catchUp } from "../member/index.ts";
import { Backup } from "./backup.ts";
import type { BackupOptions } from "./backup-options.ts";
import type { BackupLog, BackupParts } from "./backup-parts.ts";

/** Returns the backup service of a member. `isPromotedFrom` tells whether the cluster is a replica that was promoted at a point. */
export function createBackup(
  member: Member,
  backup: BackupOptions,
  isPromotedFrom: BackupParts["isPromotedFrom"],
): Backup {
  const { ports, options, state, leader, quota, commitScheduler } = member;
  const { heartbeatMs, electionMs, maxLearners } = options;
  const replicated: BackupLog = {
    leader,
    catchUp: async () => {
      const error = await catchUp(member);
      if (error !== undefined) throw error;
    },
    propose: (request) =>
      new Promise((resolve, reject) =>
        member.proposeV2(request, (error) => (error === undefined ? resolve() : reject(error))),
      ),
    readEarlier: member.readEarlier,
  };
  const service = new Backup({
    ports,
    options: backup,
    state,
    replicated,
    checkpoints: {
      backend: state.backend,
      quota,
      clock: ports.clock,
      settings: { heartbeatMs, electionMs, maxLearners },
      commit: () => commitScheduler.commit(),
      freeBytes: () => ports.disk.freeBytes(options.dataDir),
    },
    clusterId: member.clusterId,
    isForced: options.forceNewCluster === true,
    isSuspended: () => member.isReadOnly,
    isPromotedFrom,
  });
  member.events.entriesApplied.subscribe((entries) => service.applied(entries));
  return service;
}
