/** Distinguishes v2 API entries from all other entries. */

import { type Entry, EntryType } from "@etcd-ts/raft";
import { namespaces, v2Methods } from "../v2/index.ts";
import { clusterRecordOf } from "./cluster-record.ts";
import { readLogRequest, tryReadLogRequest } from "./log-request.ts";

/**
 * Returns whether an entry's data is a v2 request other than a member attributes update. Throws if it cannot be
 * decoded.
 */
export function isV2Change(data: Uint8Array): boolean {
  const request = readLogRequest(data);
  return request.field === "v2" && "request" in request && clusterRecordOf(request.request)?.type !== "attributes";
}

/** Returns whether an entry is a client's write to v2 keys, users or roles. */
export function isV2ClientWrite({ type, data }: Entry): boolean {
  const read = type === EntryType.normal && data.length > 0 ? tryReadLogRequest(data) : undefined;
  if (read === undefined || !("request" in read)) return false;

  const { method, path } = read.request;
  return method !== v2Methods.quorumGet && method !== v2Methods.sync && !path.startsWith(namespaces.members);
}
