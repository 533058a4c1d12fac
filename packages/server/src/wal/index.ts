export { readCommittedEntries, type WantedEntries } from "./committed-entries.ts";
export { updateCrc32c } from "./crc32c.ts";
export type { SnapshotPoint } from "./log-collector.ts";
export type { LogWriter, WalBatch } from "./log-writer.ts";
export { SnapshotFiles } from "./snapshot-files.ts";
export { type SyncMode, syncModes } from "./sync-policy.ts";
export type { OpenedWal, WalDeps, WalTuning } from "./wal.ts";
export { Wal } from "./wal.ts";
export { WalCorruptionError, WalFailedError } from "./wal-errors.ts";
