export { declareCommitTimes } from "./commit.ts";
export { LmdbBackend } from "./lmdb-backend.ts";
export { peekBuckets } from "./peek-buckets.ts";
