/** The requests that a read-only replica cluster applies from its own log. All others would make it differ from its primary. */
import { ExtensionRequest, type InternalRequestField } from "@etcd-ts/proto";

/** These read, or change only the replica's own alarms, members and tokens. */
const allowed: ReadonlySet<InternalRequestField> = new Set<InternalRequestField>([
  "alarm",
  "clusterVersionSet",
  "clusterMemberAttrSet",
  "downgradeInfoSet",
  "authenticate",
  "authStatus",
  "authUserGet",
  "authUserList",
  "authRoleGet",
  "authRoleList",
]);

/** Returns whether a read-only cluster applies this v3 request. */
export function isAllowedWhenReadOnly(field: InternalRequestField, raw: Uint8Array): boolean {
  return field === "extension" ? ExtensionRequest.decode(raw).kind === "replica" : allowed.has(field);
}
