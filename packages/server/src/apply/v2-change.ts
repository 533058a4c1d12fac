/** Tells the entries of API 2 from all others. */
import { clusterRecordOf } from "./cluster-record.ts";
import { readLogRequest } from "./log-request.ts";

/** Returns whether an entry's data is a request of API 2 that does not describe a member. Throws when it cannot be read. */
export function isV2Change(data: Uint8Array): boolean {
  const request = readLogRequest(data);
  return request.field === "v2" && "request" in request && clusterRecordOf(request.request)?.type !== "attributes";
}
