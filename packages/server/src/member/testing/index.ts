export { type ClusterHost, FakeCluster } from "./fake-cluster.ts";
export { baseOptions, countOf, FakeHost, put, text } from "./fake-host.ts";
export { FakeJournalCluster } from "./fake-journal-cluster.ts";
export { StoreVersions } from "./store-versions.ts";
export { type TrackedPut, trackedPut } from "./tracked-put.ts";
