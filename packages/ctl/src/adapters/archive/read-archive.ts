/**
 * Reads keys from a backup archive. It needs the server's storage, so it is a bundle of its own that `etcdctl` loads on
 * demand.
 */

import type { ReadPage } from "@etcd-ts/client";
import { KeyValue, RangeRequest } from "@etcd-ts/proto";
import { withArchivePoint } from "@etcd-ts/server/node";
import type { ArchiveSource, UseArchive } from "../../ports/index.ts";

/** Restores a revision into a temporary store, and lets `use` read it. The store is removed when `use` has finished. */
export function readArchive<Result>(reading: ArchiveSource, use: UseArchive<Result>): Promise<Result> {
  return withArchivePoint(reading, ({ store, lessor }, { revision }) => {
    const readPage: ReadPage = async (request) => {
      const page = store.range(RangeRequest.create(request));
      if (!("kvs" in page))
        throw new Error(`revision ${request.revision} cannot be read from the archive: ${page.error}`);
      return { kvs: page.kvs.map((record) => KeyValue.decode(record)), more: page.more };
    };

    return use(readPage, { revision, ttlOf: (lease) => lessor.timeToLive(lease)?.grantedTtl ?? 0 });
  });
}
