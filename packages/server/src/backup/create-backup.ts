/** Connects continuous backup to the components of a member. */
import type { Member } from "../member/member.ts";
import type { InnerParts } from "../member/member-parts.ts";
import { catchUp } from "../member/requests/catch-up.ts";
import { Backup } from "./backup.ts";
import type { BackupLog } from "./backup-parts.ts";

/** Returns the backup of a member, or undefined if it has no destination. */
export function createBackup(member: Member, inner: InnerParts): Backup | undefined {
  const { ports, options, state, leader, quota, commitScheduler } = inner;
  if (ports.backup === undefined) return undefined;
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
    readEarlier: async (wanted) => await inner.readEarlier?.(wanted),
  };
  return new Backup({
    ports,
    options: ports.backup,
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
    clusterId: inner.identity.clusterId,
    isForced: options.forceNewCluster === true,
    isSuspended: () => member.replica.isReadOnly,
    isPromotedFrom: ({ timeline, index }) => {
      const { source, position } = state.replica.record ?? {};
      return source?.timeline === timeline && position?.index === index;
    },
  });
}
