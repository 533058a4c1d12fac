/**
 * Why code of the core needs no schedule of the cluster simulation. A reason applies to the blocks of its places that
 * no schedule has reached. Other tests cover that code, as the suite `mutants` measures.
 */

/** The parts of an unreached block by which a reason is chosen. */
export interface BlockPlace {
  /** The source file, below `packages/`. */
  readonly file: string;
  /** The function or method that the block is in. */
  readonly owner: string;
  readonly text: string;
}

interface Reason {
  readonly reason: string;
  /** Matches the code of a block, in any file. */
  readonly text?: RegExp;
  /** For a file name without `.ts`, or a folder name with `/`: its functions, separated by spaces, or `*` for all. */
  readonly places?: Readonly<Record<string, string>>;
}

/** The reasons. The first that applies counts. */
export const reasons: readonly Reason[] = [
  {
    reason: "an assertion, or a reaction to a violated invariant: reaching it is a failure",
    text: /^[{?:\s]*(else \{ )?(fail\(|throw new LogMismatchError|throw error; ?\}?$|: new Error\(String)/,
    places: {
      invariant: "*",
      step: "step takeSecondLeader",
      "raft-driver": "#stepFromPeer asError",
      snapshotter: "asError",
    },
  },
  {
    reason: "an optional port, hook or setting that the simulation never or always sets",
    text: /^(\?\.|\?\? )/,
    places: {
      config: "*",
      "raft-config": "*",
    },
  },
  {
    reason: "joint consensus, which etcd never proposes",
    places: {
      "conf-change/": "*",
      majority: "*",
      "progress-tracker": "*",
      applied: "appliedTo",
      follower: "isMember",
    },
  },
  {
    reason: "a mode of the Raft library that the server does not use; the Raft traces cover it",
    places: {
      "raw-node": "propose proposeConfChange advance ready #addDeferredMessages pinElectionTimeout",
      create: "createRaft",
      "raft-log": "#lastAppliable acceptApplying",
      applied: "takeApplyDone",
      "core/membership": "install",
    },
  },
  {
    reason: "the rejection of arguments or messages that no correct caller or peer produces",
    places: {
      "codec/": "*",
      message: "isLocalType",
      "read-only": "acknowledge",
      reads: "takeRead handleReadIndexResponse",
      proposals: "confChangeProblem decodeEntry",
      "memory-storage": "*",
      "peer-requests": "*",
      "read-rounds": "confirm",
      lessor: "grant attach",
      "held-keys": "detach",
      "membership-changes": "add update",
      leadership: "moveTo",
      "plan-start": "*",
      "raw-node": "step",
      "witness-record": "decodeWitnessRecord stepWitness",
      "snapshot-exchange": "receive",
      "start-member": "resumeStart",
      wal: "#create",
    },
  },
  {
    reason: "a bound that takes thousands of requests, or hundreds of megabytes, to reach",
    places: {
      "append-own-entries": "*",
      "read-only": "add",
      reads: "confirmLeadership",
      "forward-ledger": "*",
      "read-rounds": "add",
      proposer: "#refusalOf",
      "load-leases": "loadLeases",
      "expiry-queue": "dueCheckpoints",
      snapshotter: "module #saveFile #optional bounded nothing",
      "store-content": "encodeContent encodePairs push #decode",
      "segment-supply": "#make",
      "stall-guard": "applyEnded",
      "raw-node": "resetElectionTimer",
      "raft-driver": "tick",
      "log-trimmer": "trim",
      "raft-replication": "raftReplication",
      "commit-scheduler": "staged",
      "record-encoder": "clear",
    },
  },
  {
    reason: "the refusal of corrupt data; the WAL's and the store's damage tests try every position",
    places: {
      "log-collector": "*",
      "record-reader": "*",
      "record-fields": "*",
      "torn-record": "*",
      "snapshot-file-format": "*",
      "snapshot-files": "loadNewest explain",
      "segment-name": "*",
      "wal-repair": "lossBefore makeWritable isEarlierState",
      wal: "unbroken",
      "load-leases": "*",
      "store-content": "*",
      "open-storage": "checkStoreBehindLog",
      "align-log": "*",
      "missing-log": "*",
      "wal-errors": "*",
      "integrity/": "*",
    },
  },
  {
    reason: "an offline tool, or the import of a data directory of Go etcd",
    places: {
      "back-up-v2": "*",
      "export-snapshot": "*",
      "export-store": "*",
      "import-database": "*",
      "import-snapshot": "*",
      "members-in-database": "*",
      "members-in-tree": "*",
      "new-directory": "*",
      "restore-member": "*",
      "stale-databases": "*",
      "rebuild-store": "*",
      "fetch-snapshot": "*",
      "snapshot-request": "*",
      "inspect-wal": "*",
      wal: "read",
      "snapshot-files": "readData",
      "refused-changes": "forgetRefused",
      "bootstrap-peers": "*",
      lessor: "revoke leaseOf attached held",
      "held-keys": "leaseOf pairs",
    },
  },
  {
    reason: "a cluster with Go members or earlier releases, or a downgrade; the suites `chaos` and `upgrade` run those",
    places: {
      downgrades: "*",
      "extension-fence": "*",
      "version-monitor": "*",
      "release-refusals": "*",
      "v2-refusal": "*",
      "missing-v2": "*",
      "etcd-snapshot": "*",
      "snapshot-exchange": "#sendView checkExtensions",
      "index-marker-sharing": "*",
      "leader-hint": "*",
      "leader-tasks": "#follow #hasGoMember",
      "lease-expiry": "#dueCheckpoints",
      lessor: "withdrawals",
      "member-cluster": "hasEtcdBefore",
      "member-peers": "onUnsupported",
      "peer-report": "*",
      "entry-applier": "#applyFrom",
      "conf-state-record": "*",
    },
  },
  {
    reason: "joining, recovery, autopilot or backup, which the other models of the simulation run",
    places: {
      "judge-removal": "*",
      "record-action": "*",
      "membership-changes": "addLearner #guard",
      "witness-record": "isFenced mayLackCommits fenceWitness",
      "witness-link": "changeOld",
      "committed-entries": "*",
      "state-reader": "*",
      "pause-exemptions": "*",
      "member-peers": "#admits onMessages onRequest #isUnwantedProposal",
      "member-cluster": "filterMessages connectionOf checkBootstrapData #caughtUp",
      "start-member": "startRaftMember",
      lifecycle: "publish handOver",
      services: "*",
      "no-op": "*",
      "catch-up": "*",
      "leader-tasks": "constructor #lead",
      "entry-applier": "#pause",
      "request-path": "proposeSetting",
      "force-new-cluster": "forceNewCluster newGeneration changesTo voting",
      "sync-mark": "removeSyncMark",
    },
  },
  {
    reason: "quotas, rate limits and maintenance, which change no decision of Raft and have scenario tests",
    places: {
      "space/": "*",
      admission: "*",
      "backend-quota": "*",
      "quota-usage": "*",
      "space-alarm": "*",
      "request-path": "admits",
      "auto-compactor": "*",
      "create-member": "*",
      "require-room": "*",
    },
  },
  {
    reason: "metrics, status, logging and forwarding methods",
    places: {
      "member-metrics": "*",
      member: "*",
      "current-leader": "sinceMs",
      "log-membership-changes": "*",
      "entry-applier": "#reportSlow #complete",
      "apply-monitor": "*",
      "commit-monitor": "*",
      "request-path": "pendingCount",
      snapshotter: "isRunning idle",
      isolation: "onEnd",
    },
  },
  {
    reason: "a property of the real disk or backend: permissions, locks, descriptors and LMDB's replacement stores",
    places: {
      "open-storage": "openStorage syncNewDirectories whenFree",
      wal: "syncParent",
      "segment-supply": "publish lockSegment",
      "snapshot-inbox": "install clean",
    },
  },
  {
    reason: "the clean-up after one particular disk operation fails, which unit tests cover",
    places: {
      "log-writer": "#startCut #cut #sync",
      "segment-supply": "close createSegmentFile",
      "sync-mark": "close",
      "wal-repair": "keepBroken",
      wal: "openSegments",
      "open-storage": "openAtKnown",
      "start-member": "openMember openDirectory closeDirectory",
      "snapshot-exchange": "storeCommitted",
    },
  },
  {
    reason: "something that the simulated clients never do, such as a cancellation, or a lease grant without an ID",
    places: {
      "lease-id": "chooseLeaseId",
      "start-member": "forceIfRequested",
      "request-name": "encodeName writeId",
      "request-window": "#shared",
      "pause-window": "extend",
      proposer: "#isWanted",
      "leader-history": "awaitLeader awaitLeaderOrMissing #resumeWaiting elected",
      "request-path": "supportsRequestIds",
    },
  },
];

/** Returns why a block needs no schedule; undefined if no reason applies to it. */
export function reasonFor({ file, owner, text }: BlockPlace): string | undefined {
  const isAt = ([name, owners]: [string, string]) => {
    const isInFile = name.endsWith("/") ? file.includes(`/${name}`) : file.endsWith(`/${name}.ts`);
    return isInFile && (owners === "*" || owners.split(" ").includes(owner));
  };

  return reasons.find((each) => each.text?.test(text) === true || Object.entries(each.places ?? {}).some(isAt))?.reason;
}
