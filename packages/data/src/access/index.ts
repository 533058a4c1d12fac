export { type Access, type AccessUser, type Permission, permissionText, rootName } from "./access.ts";
export { readAccessFile, writeAccessFile } from "./access-file.ts";
export { type AccessChange, planAccess } from "./plan-access.ts";
