export { type ClusterHost, FakeCluster } from "./bare-cluster.ts";
export { baseOptions, countOf, FakeHost, put, text } from "./bare-host.ts";
export { FakeJournalCluster } from "../../features/testing/fake-journal-cluster.ts";
export { StoreVersions } from "./store-versions.ts";
export { type TrackedPut, trackedPut } from "./tracked-put.ts";
