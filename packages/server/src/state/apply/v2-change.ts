/** Distinguishes v2 API entries from all other entries. */
import { clusterRecordOf } from "./cluster-record.ts";
import { readLogRequest } from "./log-request.ts";

/**
 * Returns whether an entry's data is a v2 request other than a member attributes update. Throws if it cannot be
 * decoded.
 */
export function isV2Change(data: Uint8Array): boolean {
  const request = readLogRequest(data);
  return request.field === "v2" && "request" in request && clusterRecordOf(request.request)?.type !== "attributes";
}
