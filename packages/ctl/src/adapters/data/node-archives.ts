/** Reads and manages backup archives in folders and S3 buckets, using the server's own code. */
import {
  exportArchive,
  isArchiveUrl,
  listArchive,
  pruneArchive,
  restoreArchive,
  setArchiveDefault,
  verifyArchive,
} from "@etcd-ts/server/node";
import type { Archives } from "../../ports/index.ts";

/** Implements `Archives` for local folders and S3 buckets. */
export const nodeArchives: Archives = {
  isUrl: isArchiveUrl,
  list: listArchive,
  verify: verifyArchive,
  restore: restoreArchive,
  export: exportArchive,
  setDefault: setArchiveDefault,
  prune: pruneArchive,
};
