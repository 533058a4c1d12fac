export { BackendOverlay, type Layer } from "./backend-overlay.ts";
export { CommitQueue, stageLast } from "./commit-queue.ts";
export { RamContent } from "./ram-content.ts";
export type { Staged } from "./staged-writes.ts";
