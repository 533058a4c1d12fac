/** Reads the revision of a store that is not open. */

import { type BackendView, buckets } from "../../ports/index.ts";
import { readCompactRevision } from "./records/meta-bucket.ts";
import { encodeRevisionKey } from "./records/revision-key.ts";

/** Returns the last revision in a view. It bisects, because a view cannot be read backwards. */
export function readRevision(view: Pick<BackendView, "get" | "slice">): number {
  const reaches = (main: number) =>
    view.slice(buckets.key, { start: encodeRevisionKey({ main, sub: 0, tombstone: false }), limit: 1 }).length > 0;

  let revision = 0;
  for (let step = 2 ** 52; step >= 1; step /= 2) if (reaches(revision + step)) revision += step;
  return Math.max(1, revision, readCompactRevision(view));
}
