export type { BoltBucket } from "./bolt-bucket.ts";
export { BoltCorruptionError } from "./bolt-corruption-error.ts";
export { BoltFile } from "./bolt-file.ts";
export { BranchLevels } from "./branch-levels.ts";
export { BulkWriter, type FileLayout } from "./bulk-writer.ts";
export { type BucketSlice, encodeFile } from "./encode-file.ts";
export type { BoltEntry, Child } from "./page.ts";
export type { WriteBytes } from "./page-output.ts";
