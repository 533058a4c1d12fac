export {
  type AppendRequest,
  type AppendResult,
  type CheckpointDraft,
  type CheckpointPublication,
  type Heartbeat,
  type JournalDatabase,
  JournalError,
  type JournalHead,
  type JournalOrigin,
  type JournalReading,
  JournalUnavailableError,
  journalFormat,
  type LiveRecord,
  type Pulse,
  type ServerRecord,
  type StoredBatch,
  type TimerChanges,
  type Timers,
} from "./database.ts";
export { JournalLog } from "./journal-log.ts";
export { journalRevisionAbove } from "./lost-entries.ts";
export { readPosition } from "./position-record.ts";
export { checkRestorable, restoreJournal } from "./restore-journal.ts";
export { type JournalStart, startJournalServer } from "./start-journal-member.ts";
