/** Offline operations on the files of a stopped member, for command line tools. */

export { backUpDirectory, defragmentDirectory, restoreDirectory } from "./data-directory.ts";
export { exportDirectory } from "./export-directory.ts";
export type { OfflinePorts } from "./offline-ports.ts";
export { rebuildDirectory } from "./rebuild-directory.ts";
export { cancelDirectoryRecovery, chooseInDirectory, memberInConfig } from "./recover-directory.ts";
export { type JournalRestore, restoreToJournal } from "./restore-to-journal.ts";
