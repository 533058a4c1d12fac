// The replicated log of one node.

export type { EarlierEntries, EarlierLog, EarlierRequest } from "./earlier-log.ts";
export { MemoryStorage } from "./memory-storage.ts";
export { RaftLog } from "./raft-log.ts";
export type { InitialState, Storage, StorageError } from "./storage.ts";
