/**
 * The interface through which `etcdutl` commands access backup archives. It imports only types, which do not load the
 * server.
 */
import type * as server from "@etcd-ts/server/node";

/**
 * Reads and manages backup archives. When a method fails, it rejects with an error whose message is meant for the user.
 */
export interface Archives {
  readonly isUrl: typeof server.isArchiveUrl;
  readonly list: typeof server.listArchive;
  readonly verify: typeof server.verifyArchive;
  readonly restore: typeof server.restoreArchive;
  readonly export: typeof server.exportArchive;
  readonly setDefault: typeof server.setArchiveDefault;
  readonly prune: typeof server.pruneArchive;
}
