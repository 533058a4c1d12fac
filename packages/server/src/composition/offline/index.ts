/** Work on the files of a member that does not run, for command line tools. */
export { backUpDirectory, defragmentDirectory, type RestoredMember, restoreDirectory } from "./data-directory.ts";
export { exportDirectory } from "./export-directory.ts";
export { rebuildDirectory } from "./rebuild-directory.ts";
