export { buildRelease, cacheDir, type Release, releasedCommits, workingTree } from "./releases.ts";
