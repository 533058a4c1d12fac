export { CommittedCursor, readCommittedEntries, type WantedEntries } from "./committed-entries.ts";
export { updateCrc32c } from "./crc32c.ts";
export type { SnapshotPoint } from "./log-collector.ts";
export type { LogWriter, WalBatch } from "./log-writer.ts";
export { SnapshotFiles } from "./snapshot-files.ts";
export type { WalContent, WalTuning } from "./wal.ts";
export { Wal } from "./wal.ts";
export { ShortWalError, WalCorruptionError, WalFailedError } from "./wal-errors.ts";
export { declareWalMetrics } from "./wal-metrics.ts";
