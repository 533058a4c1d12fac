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
export { JournalLog } from "./journal-log.ts";
export { readPosition } from "./position-record.ts";
export { checkRestorable, restoreJournal } from "./restore-journal.ts";
export { type JournalStart, startJournalServer } from "./start-journal-member.ts";
