/** Builds range responses from stored records, without decoding the records. */
import type { raw } from "@etcd-ts/proto";
import type { RangeResult } from "../range/range-plan.ts";
import { revisionHeader } from "./applied.ts";

/** Builds a RangeResponse from a range result. Only the revision is set in its header. */
export function rangeResponse({ revision, kvs, more, count }: RangeResult): raw.RangeResponseRaw {
  return { header: revisionHeader(revision), kvs, more, count };
}
