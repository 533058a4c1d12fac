export { Appender } from "./appender.ts";
export { decodeBatch, initialHash, type JournalRecord, recordKinds, sha256 } from "./batch.ts";
export { readChunks, writeChunks } from "./checkpoints.ts";
export type {
  AppendRequest,
  AppendResult,
  Checkpoint,
  CheckpointDraft,
  CheckpointPublication,
  Heartbeat,
  JournalDatabase,
  JournalHead,
  JournalOrigin,
  JournalPosition,
  JournalReading,
  JournalTerm,
  ServerRecord,
  StoredBatch,
} from "./database.ts";
export { JournalError, JournalUnavailableError, journalFormat } from "./database.ts";
export { checkHead, restoringReason } from "./head-check.ts";
export { Tail, type VerifiedBatch } from "./tail.ts";
