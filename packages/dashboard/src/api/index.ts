export { type Change, type Changes, followChanges } from "./changes.ts";
export { Connection } from "./connection.ts";
export { type DeletedKey, type DeletedScope, deletedPages } from "./deleted-keys.ts";
export { type KeyValue, KeyValues, type KeyVersion } from "./key-values.ts";
export { type Lease, Leases } from "./leases.ts";
export { MemberPages } from "./member-pages.ts";
export { allPermissions, noPermissions, Permissions, permissionsOf, rootRole } from "./permissions.ts";
export { errorOfReply, explain, RequestError } from "./request-error.ts";
export { type Permission, Users } from "./users.ts";
