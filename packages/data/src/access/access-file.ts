/**
 * Reads and writes the access file of `etcdctl auth apply`. Reading is strict, because a field that was ignored or left
 * empty by mistake could grant or revoke access.
 */
import { prefixEnd } from "@etcd-ts/proto";
import { KeyFileError, type MapMember, quotedName, readText, readYamlTree } from "../formats/index.ts";
import { compareBytes } from "../keys/index.ts";
import { escapeJsonControls, strictText } from "../lines/index.ts";
import {
  type Access,
  type AccessUser,
  accessNames,
  isEffective,
  type Permission,
  permissionText,
  rootName,
  zeroKey,
} from "./access.ts";

/** Maximum number of permissions and granted roles in a file. It bounds what aliases expand to. */
const itemsMax = 1_000_000;
const implicitKeyCharsMax = 1_000;
const rangeFields = ["key", "prefix", "fromKey", "allKeys"] as const;

/** Returns the YAML text of users and roles, without passwords or permissions that allow nothing. */
export function writeAccessFile({ roles, users }: Access): string {
  const lines = [roles.size === 0 ? "roles: {}" : "roles:"];
  for (const [name, stored] of roles) {
    const permissions = stored.filter(isEffective);
    lines.push(`${headingOf(name)}${permissions.length === 0 ? " []" : ""}`);
    for (const permission of permissions) lines.push(`    - ${permissionText(permission)}`);
  }

  lines.push(users.size === 0 ? "users: {}" : "users:");
  for (const [name, user] of users) lines.push(headingOf(name), `    roles: [${user.roles.map(nameText).join(", ")}]`);
  return `${lines.join("\n")}\n`;
}

/** Quotes a name unless every YAML parser, including Helm's, reads it as text. */
function nameText(name: string): string {
  return /^(?!(y|n|yes|no|on|off|true|false|null)$)[a-z][\w.-]*$/i.test(name)
    ? name
    : escapeJsonControls(JSON.stringify(name));
}

/** Returns the start of a user's or role's entry. YAML needs the explicit form for a long name. */
function headingOf(name: string): string {
  const text = nameText(name);
  return text.length < implicitKeyCharsMax ? `  ${text}:` : `  ? ${text}\n  :`;
}

/** Parses an access file in YAML or JSON. Rejects with `KeyFileError`. */
export async function readAccessFile(bytes: Uint8Array): Promise<Access> {
  const root = await readYamlTree(await readText(bytes), 'a map with "roles" and "users"');
  const fields = fieldsOf(root, ["roles", "users"]);

  let itemCount = 0;
  const itemsOf = (list: MapMember | undefined) => {
    const items = membersOf(list, "list");
    itemCount += items.length;
    if (list && itemCount > itemsMax) throw refuse(list, `brings the file to more than ${itemsMax} list items`);
    return items;
  };

  const roles = new Map<string, Permission[]>();
  for (const role of membersOf(fields.roles, "map")) {
    const permissions = itemsOf(role).map(readPermission);
    if (nameOf(role) !== rootName) roles.set(nameOf(role), permissions);
    else if (permissions.length > 0) throw refuse(role, "always has all permissions; remove it from the roles");
  }

  return {
    roles,
    users: new Map(membersOf(fields.users, "map").map((user) => [nameOf(user), readUser(user, itemsOf)])),
  };
}

function readUser(user: MapMember, itemsOf: (list: MapMember | undefined) => readonly MapMember[]): AccessUser {
  const fields = fieldsOf(membersOf(user, "map"), ["roles", "passwordFile", "passwordEnv"]);
  const { passwordFile, passwordEnv } = fields;
  if (passwordFile && passwordEnv) throw refuse(user, "has both passwordFile and passwordEnv; keep one");

  const roles = [...new Set(itemsOf(fields.roles).map(textOf))];
  return { roles, passwordFile: passwordFile && textOf(passwordFile), passwordEnv: passwordEnv && textOf(passwordEnv) };
}

function readPermission(item: MapMember): Permission {
  const fields = fieldsOf(membersOf(item, "map"), ["access", ...rangeFields, "rangeEnd"]);
  const permType = accessNames.indexOf(fields.access ? textOf(fields.access).toLowerCase() : "") as -1 | 0 | 1 | 2;
  if (permType === -1) throw refuse(item, 'needs "access" with read, write or readwrite');

  const [kind, second] = rangeFields.filter((name) => fields[name]);
  if (kind === undefined || second !== undefined) throw refuse(item, `needs exactly one of ${rangeFields.join(", ")}`);
  if (fields.rangeEnd && kind !== "key") throw refuse(fields.rangeEnd, `needs "key" in place of "${kind}"`);

  const field = fields[kind]!;
  const key = bytesOf(field);
  switch (kind) {
    case "prefix":
      return { permType, key, rangeEnd: prefixEnd(key) };
    case "fromKey":
      return { permType, key, rangeEnd: zeroKey };
    case "allKeys":
      if (!/^(true|yes|on)$/i.test(textOf(field))) throw refuse(field, "must be true");
      return { permType, key: zeroKey, rangeEnd: zeroKey };
    case "key": {
      const rangeEnd = fields.rangeEnd ? bytesOf(fields.rangeEnd) : new Uint8Array();
      if (fields.rangeEnd && compareBytes(key, rangeEnd) >= 0) throw refuse(fields.rangeEnd, 'must sort after "key"');
      return { permType, key, rangeEnd };
    }
  }
}

/** Returns the members of a map by name, and throws for any other name. */
function fieldsOf<Name extends string>(members: readonly MapMember[], names: readonly Name[]) {
  const fields: Partial<Record<Name, MapMember>> = {};
  for (const member of members) {
    const name = names.find((one) => one === nameOf(member));
    if (name === undefined) throw refuse(member, `is unknown; the fields here are ${names.join(", ")}`);
    fields[name] = member;
  }
  return fields;
}

/** Returns the content of a map or a list, which is empty if the member is absent or null. */
function membersOf(member: MapMember | undefined, kind: "map" | "list"): readonly MapMember[] {
  if (member === undefined) return [];
  const { node } = member;

  if (node instanceof Uint8Array) {
    if (/^(|~|null)$/i.test(strictText(node) ?? "binary")) return [];
  } else if (node.every(({ isItem = false }) => isItem === (kind === "list"))) return node;

  throw refuse(member, kind === "list" ? "must be a list, such as [a, b]" : "must be a map, such as { name: value }");
}

function bytesOf(member: MapMember): Uint8Array {
  if (!(member.node instanceof Uint8Array)) throw refuse(member, "must be text, not a map or a list");
  if (member.node.length === 0) throw refuse(member, "is empty");
  return member.node;
}

function textOf(member: MapMember): string {
  const text = strictText(bytesOf(member));
  if (text === undefined) throw refuse(member, "is not valid UTF-8");
  return text;
}

function nameOf(member: MapMember): string {
  return textOf({ ...member, node: member.name });
}

function refuse({ name, line, isItem }: MapMember, problem: string): KeyFileError {
  return new KeyFileError(line, `${isItem ? "the list item" : quotedName(name)} ${problem}`);
}
