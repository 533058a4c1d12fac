/** The requests with which `auth apply` and `auth reconcile` read and change users and roles. */
import { isAbsolute } from "node:path";
import { EtcdError, services } from "@etcd-ts/client";
import {
  type Access,
  type AccessChange,
  type AccessUser,
  type Permission,
  permissionText,
  readText,
  rootName,
} from "@etcd-ts/data";
import { commandError, type Shell } from "../../ports/index.ts";
import { bytesOf, isUtf8, terminalText } from "../../text/index.ts";
import type { Session } from "../session.ts";

const { Auth } = services;
/** The most that bcrypt reads of a password. */
const passwordBytesMax = 72;

/**
 * Returns the changes that create a user anew. etcd silently ignores a new password for a user who was created without
 * one, and no login can reveal that while authentication is off.
 */
export async function recreation(session: Session, user: string): Promise<AccessChange[]> {
  const { roles } = await session.call(Auth.UserGet, { name: user });
  const grants = roles.map((role) => ({ action: "grant role", user, role }) as const);
  return [{ action: "delete user", user }, { action: "add user", user }, ...grants];
}

/** Returns the password that a user's entry refers to, if any. Rejects if it is missing or invalid. */
export async function readPassword(
  { env, readFile }: Pick<Shell, "env" | "readFile">,
  { name, folder, passwordFile, passwordEnv }: AccessUser & { readonly name: string; readonly folder: string },
): Promise<string | undefined> {
  let password = passwordEnv && (env[passwordEnv] ?? "");
  if (passwordFile !== undefined) {
    const bytes = await readFile(isAbsolute(passwordFile) ? passwordFile : folder + passwordFile);
    password = (await readText(bytes).catch(() => "")).replace(/\n+$/, "");
  }
  if (password === undefined) return undefined;

  const hasSeveralLines = passwordFile !== undefined && password.includes("\n");
  if (password === "" || hasSeveralLines || !isUtf8(password) || bytesOf(password).length > passwordBytesMax) {
    const rule = `one line of text with 1 to ${passwordBytesMax} bytes`;
    throw new Error(`${passwordFile ?? passwordEnv} must hold the password of ${name}, as ${rule}`);
  }
  return password;
}

/** Returns the users and roles that the cluster has. */
export async function fetchAccess(session: Session): Promise<Access> {
  session.promptsOnStderr = true;

  const roles = new Map<string, Permission[]>();
  for (const role of (await session.call(Auth.RoleList, {})).roles)
    if (role !== rootName) roles.set(role, (await session.call(Auth.RoleGet, { role })).perm);

  const users = new Map<string, AccessUser>();
  for (const name of (await session.call(Auth.UserList, {})).users)
    users.set(name, await session.call(Auth.UserGet, { name }));
  return { roles, users };
}

/**
 * Returns a function that tries a password, because on Go etcd, setting an unchanged one ends its user's logins. It has
 * its own client, which still works after the caller's password has changed.
 */
export async function openLogins(session: Session) {
  const client = await session.connect({ ...(await session.cluster()), auth: undefined });

  return async (name: string, password: string): Promise<"accepted" | "refused" | "disabled" | "noPassword"> => {
    try {
      await client.call(Auth.Authenticate, { name, password }, { timeoutMs: session.timeoutMs });
      return "accepted";
    } catch (error) {
      const code = error instanceof EtcdError && error.code;
      if (code === "authFailed") return "refused";
      if (code === "authNotEnabled") return "disabled";
      if (code === "noPasswordUser") return "noPassword";
      throw error;
    }
  };
}

/** Returns the error for a password that its user cannot have. */
export function noPasswordError(user: string): Error {
  const advice =
    user === rootName
      ? "give the password to another user with the role root"
      : `run "etcdctl user delete ${user}", and apply the file again`;
  return commandError(`the user ${user} was created without a password, and cannot get one: ${advice}`);
}

/** Returns the name in `--user`, or else the names in the client certificate. */
export async function callersOf(session: Session): Promise<string[]> {
  const { auth, cert } = await session.cluster();
  if (auth !== undefined) return "username" in auth ? [auth.username] : [];
  return session.shell.readCertificates?.(cert)[0]?.names ?? [];
}

/** Sends the request that makes one change. */
export function send(session: Session, change: AccessChange, passwords: ReadonlyMap<string, string>): Promise<unknown> {
  const options = { complaint: `stopped at "${changeText(change)}"; apply the file again` };
  const name = "user" in change ? change.user : change.role;
  const password = passwords.get(name) ?? "";

  switch (change.action) {
    case "add user":
      return session.call(Auth.UserAdd, { name, password, options: { noPassword: password === "" } }, options);
    case "set password":
      return session.call(Auth.UserChangePassword, { name, password }, options);
    case "delete user":
      return session.call(Auth.UserDelete, { name }, options);
    case "add role":
      return session.call(Auth.RoleAdd, { name }, options);
    case "delete role":
      return session.call(Auth.RoleDelete, { role: name }, options);
    case "grant role":
      return session.call(Auth.UserGrantRole, { user: name, role: change.role }, options);
    case "revoke role":
      return session.call(Auth.UserRevokeRole, { name, role: change.role }, options);
    case "grant":
      return session.call(Auth.RoleGrantPermission, { name, perm: change.permission }, options);
    case "revoke":
      return session.call(Auth.RoleRevokePermission, { role: name, ...change.permission }, options);
  }
}

/** Returns a line such as `user alice: grant role app`. */
export function changeText(change: AccessChange): string {
  const shown = (name: string) => terminalText(bytesOf(name));

  if ("permission" in change)
    return `role ${shown(change.role)}: ${change.action} ${permissionText(change.permission)}`;
  if (!("user" in change)) return `role ${shown(change.role)}: ${change.action.replace(" role", "")}`;
  if ("role" in change) return `user ${shown(change.user)}: ${change.action} ${shown(change.role)}`;
  return `user ${shown(change.user)}: ${change.action.replace(" user", "")}`;
}
