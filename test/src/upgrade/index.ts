export { buildRelease, type Release, releasedCommits, workingTree } from "./releases.ts";
