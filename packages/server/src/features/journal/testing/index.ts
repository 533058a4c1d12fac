export { journalDatabaseContract } from "./database-contract.ts";
export { type JournalLink, type JournalTables, MemoryJournal } from "./memory-journal.ts";
