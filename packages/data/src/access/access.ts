/** The users and roles of a cluster or of an access file, and the notation of a permission. */
import { prefixEnd } from "@etcd-ts/proto";
import { compareBytes, encodeBase64, readableText } from "../keys/index.ts";

/** The name of the user that authentication requires, and of the role that has all permissions. */
export const rootName = "root";

/** The kinds of access, indexed by etcd's `permType`. */
export const accessNames = ["read", "write", "readwrite"];

/** The `permType` that allows both reads and writes. */
export const readWrite = 2;

/** The smallest key. As the end of a range, it means that the range has no end. */
export const zeroKey: Uint8Array = Uint8Array.of(0);

/** Access to a key or a range, as in etcd's API. */
export interface Permission {
  readonly permType: 0 | 1 | 2;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** A user's roles and, in a file, the source of the password. */
export interface AccessUser {
  readonly roles: readonly string[];
  readonly passwordFile?: string | undefined;
  readonly passwordEnv?: string | undefined;
}

/** Users and roles by name. It never contains the role `root`, whose permissions are fixed. */
export interface Access {
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
  readonly users: ReadonlyMap<string, AccessUser>;
}

/**
 * Returns whether a permission allows anything. etcd stores unknown kinds of access, and old releases also an empty
 * start or an end that is not after the start.
 */
export function isEffective({ permType, key, rangeEnd }: Permission): boolean {
  if (accessNames[permType] === undefined || key.length === 0) return false;
  return compareBytes(rangeEnd, zeroKey) <= 0 || compareBytes(key, rangeEnd) < 0;
}

/** Returns a permission as one line of YAML. */
export function permissionText(permission: Permission): string {
  return `{ access: ${accessNames[permission.permType]}, ${rangeText(permission)} }`;
}

function rangeText({ key: start, rangeEnd }: Permission): string {
  if (rangeEnd.length === 0) return `key: ${keyText(start)}`;
  if (compareBytes(rangeEnd, zeroKey) === 0)
    return compareBytes(start, zeroKey) === 0 ? "allKeys: true" : `fromKey: ${keyText(start)}`;
  if (compareBytes(rangeEnd, prefixEnd(start)) === 0) return `prefix: ${keyText(start)}`;
  return `key: ${keyText(start)}, rangeEnd: ${keyText(rangeEnd)}`;
}

function keyText(key: Uint8Array): string {
  const text = readableText(key);
  return text === undefined ? `!!binary ${encodeBase64(key)}` : JSON.stringify(text);
}
