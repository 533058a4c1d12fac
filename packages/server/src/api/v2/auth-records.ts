/**
 * Users and roles as they are stored in the tree and sent to clients: JSON in Go's field order, in which an unset list
 * is `null` and differs from an empty one.
 */
import { quote } from "../../lib/go-json.ts";
import { isObject } from "../../lib/parse-json.ts";

/** A list of strings, or null. */
export type Texts = readonly string[] | null;

/** The keys that a role may read and write: paths, or path prefixes that end with `*`. */
export interface Permissions {
  readonly read: Texts;
  readonly write: Texts;
}

/** A role, or a request to change one. */
export interface V2Role {
  readonly role: string;
  readonly permissions: Permissions;
  readonly grant: Permissions;
  readonly revoke: Permissions;
}

/**
 * A v2 user, or a request to change one. When the user is stored in the v2 tree, `password` holds the password's hash.
 */
export interface V2User {
  readonly user: string;
  readonly password: string;
  readonly roles: Texts;
  readonly grant: Texts;
  readonly revoke: Texts;
}

const noPermissions: Permissions = { read: null, write: null };

/** The root role, which cannot be changed. */
export const rootRole: V2Role = {
  role: "root",
  permissions: { read: ["/*"], write: ["/*"] },
  grant: noPermissions,
  revoke: noPermissions,
};

/** The role of unauthenticated clients, as it is created when authentication is enabled. */
export const guestRole: V2Role = { ...rootRole, role: "guest" };

/** Returns whether permissions allow nothing at all. */
export function allowsNothing({ read, write }: Permissions): boolean {
  return (read ?? []).length === 0 && (write ?? []).length === 0;
}

/** Returns a role as JSON, without the `grant` and `revoke` fields. */
export function formatRole({ role, permissions }: V2Role): string {
  const { read, write } = permissions;
  return `{"role":${quote(role)},"permissions":{"kv":{"read":${formatTexts(read)},"write":${formatTexts(write)}}}}`;
}

/** Returns a user's JSON as it is stored in the v2 tree, including the password hash. */
export function formatStoredUser({ user, password, roles }: V2User): string {
  return `{"user":${quote(user)},"password":${quote(password)},"roles":${formatTexts(roles)}}`;
}

/** Returns a user as JSON with the names of the roles. */
export function formatUser({ user, roles }: V2User): string {
  return `{"user":${quote(user)},"roles":${formatTexts(roles)}}`;
}

/** Returns a user as JSON with each role in full, including its permissions. */
export function formatUserWithRoles(user: string, roles: readonly V2Role[]): string {
  return `{"user":${quote(user)}${roles.length === 0 ? "" : `,"roles":[${roles.map(formatRole).join(",")}]`}}`;
}

function formatTexts(texts: Texts): string {
  return texts === null ? "null" : `[${texts.map(quote).join(",")}]`;
}

/** Parses a role; undefined if the text is not a role's JSON. */
export function parseRole(text: string): V2Role | undefined {
  return parse(text, (fields) => ({
    role: textOf(fields, "role"),
    permissions: permissionsOf(fields, "permissions"),
    grant: permissionsOf(fields, "grant"),
    revoke: permissionsOf(fields, "revoke"),
  }));
}

/** Parses a user; undefined if the text is not a user's JSON. */
export function parseUser(text: string): V2User | undefined {
  return parse(text, (fields) => ({
    user: textOf(fields, "user"),
    password: textOf(fields, "password"),
    roles: textsOf(fields, "roles"),
    grant: textsOf(fields, "grant"),
    revoke: textsOf(fields, "revoke"),
  }));
}

type Fields = Readonly<Record<string, unknown>>;

/** Thrown for a field of the wrong type, and always caught in this file. */
class FieldTypeError extends Error {}

function parse<T>(text: string, read: (fields: Fields) => T): T | undefined {
  try {
    return read(objectOf(JSON.parse(text)));
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof FieldTypeError) return undefined;
    throw error;
  }
}

function objectOf(value: unknown): Fields {
  if (value === undefined || value === null) return {};
  if (!isObject(value)) throw new FieldTypeError();
  return value;
}

function textOf(fields: Fields, name: string): string {
  const value = fields[name] ?? "";
  if (typeof value !== "string") throw new FieldTypeError();
  return value;
}

function textsOf(fields: Fields, name: string): Texts {
  const value = fields[name] ?? null;
  if (value === null) return null;
  if (!Array.isArray(value) || !value.every((one) => typeof one === "string")) throw new FieldTypeError();
  return value;
}

function permissionsOf(fields: Fields, name: string): Permissions {
  const kv = objectOf(objectOf(fields[name])["kv"]);
  return { read: textsOf(kv, "read"), write: textsOf(kv, "write") };
}
