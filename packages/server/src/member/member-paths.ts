/**
 * The one list of the files in a data directory. The layout is etcd's, except that `store` replaces `snap/db`, and that
 * features keep small files of their own. The names are a stored format. The module that writes a file describes its
 * content.
 */
import type { MemberOptions } from "./member-options.ts";

/** Returns the paths in a data directory. Without `walDir`, the WAL is in its default place. */
export function memberPaths({ dataDir, walDir }: Pick<MemberOptions, "dataDir"> & { walDir?: string | undefined }) {
  const member = `${dataDir}/member`;
  return {
    /** Locked by the process that uses the directory; see `Disk.lockDirectory`. */
    lock: `${dataDir}/LOCK`,
    /** Exists while a restore writes the directory, and after one was interrupted. */
    restoreMarker: `${dataDir}/RESTORE_INCOMPLETE`,
    /** The scratch folder of `etcdutl recover --keep backup`. */
    restoring: `${dataDir}/restoring`,
    /** An operator's request for a quorum recovery in a running pod. */
    recoveryTrigger: `${dataDir}/recover-quorum`,
    /** Makes an empty member without `--join` join a cluster, at the peer URLs in the file. */
    joinRequest: `${dataDir}/JOIN`,
    /** The used `--once` tokens. They are outside `member`, so that they also cover a later member on the volume. */
    recoveryTokens: `${dataDir}/recovery-tokens`,
    /** The certificates of `--auto-tls`, and the remembered revocations. They outlast `member`, and a restore. */
    fixtures: `${dataDir}/fixtures`,
    /** Marks a standby machine of etcd 0.4. */
    standbyInfo: `${dataDir}/standby_info`,

    /**
     * Everything that belongs to one member. It is renamed to `removing-…`, then `removed-…`, to set that member aside.
     */
    member,
    wal: walDir ?? `${member}/wal`,
    ...pathsInMember(member),
  } as const;
}

/** Returns the paths in the folder `member` of a data directory, except that of the WAL. */
export function pathsInMember(member: string) {
  return {
    snapshots: `${member}/snap`,
    store: `${member}/store`,
    /** A corrupt store, until it has been rebuilt. */
    damagedStore: `${member}/store.corrupt`,
    /** Marks the directory as the local cache of a PostgreSQL journal. */
    journalMarker: `${member}/journal`,

    /** The progress of the first start with `--join`. */
    joinIntent: `${member}/join.json`,
    /** The members that a restore in place has left behind. */
    formerPeers: `${member}/former-peers`,
    /** A token for each run of this directory, which a copy or a reverted disk lacks. */
    incarnation: `${member}/incarnation.json`,
    /** Samples of the log's recent terms. */
    termSamples: `${member}/term-samples`,
    /** The time of the last write that the member has applied. */
    lastWrite: `${member}/last-write`,
    /** The reason why the member waits. */
    waitRecord: `${member}/quarantine.json`,
    /** The operator's decision on a waiting member: one of these two empty files. */
    decision: { rejoin: `${member}/quarantine.rejoin`, keepData: `${member}/quarantine.keepData` },

    /** The `--wal-dir` and `--backup-url` of the last start, for the offline tools. */
    locations: `${member}/locations.json`,
    /** A request for a quorum recovery, which the next start carries out or cancels. */
    recoveryRequest: `${member}/RECOVER_QUORUM`,
    /** A request to raise the revision, after a start that may have lost acknowledged writes. */
    revisionBump: `${member}/revision-bump.json`,
    /** Marks a start with `--force-new-cluster`. */
    forcedMarker: `${member}/FORCED`,
    /** Marks the copy of a drill, and holds its original's backup URL and, on a second line, any WAL directory. */
    drillMarker: `${member}/DRILL`,

    /** The member's token in the witness store. */
    witnessToken: `${member}/witness-token`,
    /** The voters that were seen to use another witness store. */
    witnessSplit: `${member}/witness-split`,
    /** The fences that this directory may have written. */
    ownFences: `${member}/witness-fence`,
    /** The last fence that the member has read. */
    seenFence: `${member}/witness-fence-seen`,
    /** The fences that an operator has overruled. */
    overruledFences: `${member}/witness-fence-overruled`,
    /** Overruled fences, until the cluster has recorded that decision. */
    witnessTakeovers: `${member}/witness-takeover`,
  } as const;
}
