/** Builds range responses from stored records, without decoding the records. */
import type { raw } from "@etcd-ts/proto";
import type { RangeResult } from "../store.ts";
import { revisionHeader } from "./applied.ts";

/** Returns the response to a range; its header carries the revision alone. */
export function rangeResponse({ revision, kvs, more, count }: RangeResult): raw.RangeResponseRaw {
  return { header: revisionHeader(revision), kvs, more, count };
}
