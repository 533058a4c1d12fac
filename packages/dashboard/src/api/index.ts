export { type Change, type Changes, followChanges } from "./changes.ts";
export { Connection } from "./connection.ts";
export { type KeyValue, KeyValues } from "./key-values.ts";
export { type Lease, Leases } from "./leases.ts";
export { MemberPages } from "./member-pages.ts";
export { allPermissions, noPermissions, Permissions, permissionsOf, rootRole } from "./permissions.ts";
export { errorOfReply, explain, RequestError } from "./request-error.ts";
export { type Permission, Users } from "./users.ts";
