export { type ClusterHost, FakeCluster } from "./fake-cluster.ts";
export { FakeHost } from "./fake-host.ts";
export { FakeJournalCluster } from "./fake-journal-cluster.ts";
export { MemoryArchive } from "./memory-archive.ts";
export { OfflineHost } from "./offline-host.ts";
