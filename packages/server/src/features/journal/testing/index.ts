export { journalDatabaseContract } from "./database-contract.ts";
export { type JournalLink, MemoryJournal } from "./memory-journal.ts";
