export { ExtensionFence } from "../cluster/extension-fence.ts";
export { RaftReplica } from "../raft/raft-replica.ts";
export { drainMicrotasks } from "./adapters/drain-microtasks.ts";
export { BareCluster, type BareClusterHost, ClusterFixture, type HostOf } from "./bare-cluster.ts";
export { BareHost, countOf, HostFixture, put, text } from "./bare-host.ts";
export { baseOptions } from "./base-options.ts";
export type { StartMember } from "./start-bare-member.ts";
export { StoreVersions } from "./store-versions.ts";
export { type TrackedPut, trackedPut } from "./tracked-put.ts";
