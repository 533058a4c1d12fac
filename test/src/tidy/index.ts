/** Reading the repository, for the other tests that check its files. */
export { readText, repositoryRoot, trackedPaths } from "./workspace.ts";
