/**
 * Parses the v2 requests that set member attributes and the cluster version. etcd before 3.6 stores both in the v2
 * tree, together with client keys. `recordAttributes` and `recordClusterVersion` in `state/v2/` create these requests.
 */
import { membershippb, type Request } from "@etcd-ts/proto";
import { type MemberAttributes, parseId } from "../membership/index.ts";
import { namespaces, v2Methods } from "../v2/index.ts";
import { tryReadLogRequest } from "./log-request.ts";

const attributesPath = new RegExp(`^${namespaces.members}/members/([0-9a-f]{1,16})/attributes$`);
const versionPath = `${namespaces.members}/version`;

/** An update of a member's attributes or of the cluster version. */
export type ClusterRecord =
  | { readonly type: "attributes"; readonly id: bigint; readonly attributes: MemberAttributes }
  | { readonly type: "version"; readonly version: string };

/**
 * Returns the cluster metadata that a v2 request sets, or undefined for any other request. Throws if the attributes are
 * malformed.
 */
export function clusterRecordOf(request: Request): ClusterRecord | undefined {
  if (!isPlainSet(request)) return undefined;
  if (request.path === versionPath) return { type: "version", version: request.val };
  const id = parseId(attributesPath.exec(request.path)?.[1] ?? "");
  return id === undefined ? undefined : { type: "attributes", id, attributes: parseAttributes(request.val) };
}

/** Returns the ID of the member whose attributes an entry's data sets, in the v2 or the v3 form, or else undefined. */
export function publisherOf(data: Uint8Array): bigint | undefined {
  const entry = tryReadLogRequest(data);
  if (entry === undefined) return undefined;
  if ("request" in entry) {
    const record = clusterRecordOf(entry.request);
    return record?.type === "attributes" ? record.id : undefined;
  }

  if (entry.field !== "clusterMemberAttrSet") return undefined;
  return membershippb.ClusterMemberAttrSetRequest.decode(entry.raw).memberId;
}

function isPlainSet({ method, path, prevExist, prevIndex, prevValue }: Request): boolean {
  if (method !== v2Methods.put || !path.startsWith(`${namespaces.members}/`)) return false;
  return prevExist === undefined && prevIndex === 0 && prevValue === "";
}

function parseAttributes(text: string): MemberAttributes {
  try {
    const { name, clientURLs } = JSON.parse(text) as Record<string, unknown>;
    const clientUrls = Array.isArray(clientURLs) ? clientURLs.filter((url) => typeof url === "string") : [];
    return { name: typeof name === "string" ? name : "", clientUrls };
  } catch {
    throw new Error(`the attributes of a member cannot be read: ${text}`);
  }
}
