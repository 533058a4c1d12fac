/**
 * Formats etcdctl's output for responses about users, roles and permissions.
 */
import {
  type AuthRoleGetResponse,
  type AuthRoleListResponse,
  type AuthStatusResponse,
  AuthStatusResponse as AuthStatusType,
  type AuthUserGetResponse,
  type AuthUserListResponse,
  authpb,
  type MessageType,
  type ResponseHeader,
  AuthRoleGetResponse as RoleGetType,
  AuthRoleListResponse as RoleListType,
  AuthUserGetResponse as UserGetType,
  AuthUserListResponse as UserListType,
} from "@etcd-ts/proto";
import { goQuote, prefixEnd, textOf } from "../text/index.ts";
import { headerFields, messageForms, type View } from "./view.ts";

/** Shows the given confirmation message for a response that has only a header. */
export function doneView<T extends { readonly header: ResponseHeader | undefined }>(
  type: MessageType<T>,
  response: T,
  words: string,
): View {
  return {
    ...messageForms(type, response),
    simple: () => [`${words}\n`],
    fields: (style) => [headerFields(response.header, style)],
  };
}

/** Lists the names of all roles. */
export function roleListView(response: AuthRoleListResponse): View {
  return {
    ...messageForms(RoleListType, response),
    simple: () => response.roles.map((role) => `${role}\n`),
    fields: (style) => {
      const roles = response.roles.map((role) => ` ${goQuote(role)}`).join("");
      return [`${headerFields(response.header, style)}"Roles" :${roles}\n`];
    },
  };
}

const permissionNames = ["READ", "WRITE", "READWRITE"];

/** Shows the read and write permissions of a role. */
export function roleView(role: string, response: AuthRoleGetResponse): View {
  const { header, perm } = response;
  const { WRITE, READ } = authpb.PermissionType;

  const hasFullAccess = role === "root" && perm.length === 0;
  const keysBut = (other: authpb.PermissionType): string => {
    if (hasFullAccess) return "\t[, <open ended>\n";
    return perm
      .filter(({ permType }) => permType !== other)
      .map((one) => `\t${spellRange(one)}\n`)
      .join("");
  };

  return {
    ...messageForms(RoleGetType, response),
    simple: () => [`Role ${role}\nKV Read:\n${keysBut(WRITE)}KV Write:\n${keysBut(READ)}`],
    fields: (style) => [
      headerFields(header, style),
      ...perm.map(({ permType, key, rangeEnd }) => {
        const name = permissionNames[permType] ?? String(permType);
        return `"PermType" :  ${name}\n"Key" : ${goQuote(key)}\n"RangeEnd" : ${goQuote(rangeEnd)}\n`;
      }),
    ],
  };
}

function spellRange({ key, rangeEnd }: authpb.Permission): string {
  const first = textOf(key);
  const end = textOf(rangeEnd);
  if (end === "") return first;
  const range = end === "\0" ? `[${first}, <open ended>` : `[${first}, ${end})`;
  return first !== "" && textOf(prefixEnd(key)) === end ? `${range} (prefix ${first})` : range;
}

/** Lists the names of all users. */
export function userListView(response: AuthUserListResponse): View {
  return { ...messageForms(UserListType, response), simple: () => response.users.map((user) => `${user}\n`) };
}

/** Shows the roles of a user. */
export function userView(user: string, response: AuthUserGetResponse): View {
  const roles = response.roles.map((role) => ` ${role}`).join("");
  return { ...messageForms(UserGetType, response), simple: () => [`User: ${user}\nRoles:${roles}\n`] };
}

/** Shows whether authentication is enabled. */
export function authStatusView(response: AuthStatusResponse): View {
  const { enabled, authRevision } = response;
  return {
    ...messageForms(AuthStatusType, response),
    simple: () => [`Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`],
  };
}
