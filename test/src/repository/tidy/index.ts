/** Helpers that read the repository, for tests in other folders that check its files. */
export { readText, repositoryRoot, trackedPaths } from "./workspace.ts";
