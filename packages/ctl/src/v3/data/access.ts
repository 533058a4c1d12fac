/**
 * `etcdctl auth export` and `auth apply`: users and roles in a file. They use only etcd's API. The file's format and
 * the order of the changes are in `@etcd-ts/data`.
 */
import { EtcdError, services } from "@etcd-ts/client";
import {
  type Access,
  type AccessChange,
  type AccessUser,
  type Permission,
  permissionText,
  planAccess,
  readAccessFile,
  readText,
  rootName,
  writeAccessFile,
} from "@etcd-ts/data";
import { type Command, onlyArgument, refuseArguments, switchFlag } from "../../cli/index.ts";
import { commandError, ExitError, exitCodes, type Shell, usageError } from "../../ports/index.ts";
import { bytesOf, fileErrorText, isUtf8, terminalText } from "../../text/index.ts";
import type { Session } from "../session.ts";

const { Auth } = services;
/** The most that bcrypt reads of a password. */
const passwordBytesMax = 72;

/** Defines `export` and `apply`, the subcommands of `etcdctl auth`. */
export const accessCommands: readonly Command<Session>[] = [
  {
    use: "export",
    short: "Prints the users and roles as YAML, without passwords",
    isWhole: true,
    async run(session) {
      refuseArguments(session, "auth export command does not accept any arguments");
      checkFormat(session);
      session.shell.out(writeAccessFile(await fetchAccess(session)));
    },
  },
  {
    use: "apply [options] <file>",
    short: "Makes the users and roles equal to those in a file",
    long: `Validates a YAML or JSON file, or standard input for "-", and then makes and prints the changes:

  roles:
    app:
      - { access: readwrite, prefix: /app/ }   # or key (with an optional rangeEnd), fromKey, or allKeys: true
  users:
    alice: { roles: [app], passwordFile: alice.txt }   # or passwordEnv: VARIABLE, or neither

An interrupted command can be run again.`,
    isWhole: true,
    flags: [
      switchFlag("dry-run", "Show the changes, and write nothing"),
      switchFlag("prune", "Delete the users and roles that the file lacks, except root"),
      switchFlag("allow-empty", "With --prune, confirm that a file without users is meant to delete them all"),
    ],
    run: (session) => apply(session).catch((error) => Promise.reject(session.failure(error))),
  },
];

function checkFormat({ format }: Session): void {
  if (format !== "simple") throw new ExitError(exitCodes.badFeature, `${format} not supported as output format`);
}

async function apply(session: Session): Promise<void> {
  const { shell, flags } = session;
  const path = onlyArgument(session, "auth apply command needs one argument as file, or - for standard input");
  checkFormat(session);

  const { wanted, passwords } = await readWanted(shell, path).catch((error: Error) => {
    throw new ExitError(exitCodes.invalidInput, `${path}: ${fileErrorText(error)}`);
  });

  const current = await fetchAccess(session);
  const prunes = flags.isOn("prune");
  if (prunes && wanted.users.size === 0 && current.users.size > 0 && !flags.isOn("allow-empty"))
    throw usageError(`${path} has no users: to delete all users except root, add --allow-empty`);

  const addsRoot = wanted.users.has(rootName) && !current.users.has(rootName);
  if (addsRoot && !passwords.has(rootName) && (await session.cluster()).cert === "")
    throw commandError(
      "nobody could log in as the new user root: give it a passwordFile or passwordEnv, or use --cert",
    );

  const tryLogin = await openLogins(session);
  const newPasswords: string[] = [];
  for (const [user, password] of passwords)
    if (current.users.has(user) && (await tryLogin(user, password)) !== "accepted") newPasswords.push(user);

  // etcd 3.4 has no AuthStatus.
  const isEnabled = await session.call(Auth.AuthStatus, {}).then(
    ({ enabled }) => enabled,
    async () => (await tryLogin("", "")) !== "disabled",
  );
  const changes = planAccess(current, wanted, { prunes, newPasswords, callers: await callersOf(session) });

  const isDryRun = flags.isOn("dry-run");
  for (const change of changes) {
    const steps = change.action === "set password" && !isEnabled ? await recreation(session, change.user) : [change];
    for (const step of isDryRun ? [] : steps) await send(session, step, passwords);

    const lacksPassword = change.action === "add user" && !passwords.has(change.user);
    shell.out(`${changeText(change)}${lacksPassword ? ", without a password" : ""}\n`);
  }

  // etcd 3.4 reports neither in advance nor on a change that a user cannot have a password.
  for (const user of isDryRun ? [] : newPasswords)
    if ((await tryLogin(user, passwords.get(user)!)) === "refused") throw noPasswordError(user);

  const count = `${changes.length} change${changes.length === 1 ? "" : "s"}`;
  shell.out(isDryRun ? `Dry run, nothing was changed. It would make ${count}.\n` : `Made ${count}.\n`);
  if (!isEnabled) shell.err('Warning: users and roles restrict nobody until you run "etcdctl auth enable"\n');
}

/**
 * Returns the changes that create a user anew. etcd silently ignores a new password for a user who was created without
 * one, and no login can reveal that while authentication is off.
 */
async function recreation(session: Session, user: string): Promise<AccessChange[]> {
  const { roles } = await session.call(Auth.UserGet, { name: user });
  const grants = roles.map((role) => ({ action: "grant role", user, role }) as const);
  return [{ action: "delete user", user }, { action: "add user", user }, ...grants];
}

/** Reads the file, and the passwords to which it refers. */
async function readWanted(shell: Shell, path: string) {
  const wanted = await readAccessFile(await (path === "-" ? shell.readInput() : shell.readFile(path)));
  const folder = path.replace(/[^/]*$/, "");

  const passwords = new Map<string, string>();
  for (const [user, { passwordFile, passwordEnv }] of wanted.users) {
    let password = passwordEnv && (shell.env[passwordEnv] ?? "");
    if (passwordFile !== undefined) {
      const bytes = await shell.readFile(passwordFile.startsWith("/") ? passwordFile : folder + passwordFile);
      password = (await readText(bytes).catch(() => "")).replace(/\n+$/, "");
    }
    if (password === undefined) continue;

    const hasSeveralLines = passwordFile !== undefined && password.includes("\n");
    if (password === "" || hasSeveralLines || !isUtf8(password) || bytesOf(password).length > passwordBytesMax) {
      const rule = `one line of text with 1 to ${passwordBytesMax} bytes`;
      throw new Error(`${passwordFile ?? passwordEnv} must hold the password of ${user}, as ${rule}`);
    }
    passwords.set(user, password);
  }
  return { wanted, passwords };
}

async function fetchAccess(session: Session): Promise<Access> {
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
async function openLogins(session: Session) {
  const client = await session.connect({ ...(await session.cluster()), auth: undefined });

  return async (name: string, password: string): Promise<"accepted" | "refused" | "disabled"> => {
    try {
      await client.call(Auth.Authenticate, { name, password }, { timeoutMs: session.timeoutMs });
      return "accepted";
    } catch (error) {
      const code = error instanceof EtcdError && error.code;
      if (code === "authFailed") return "refused";
      if (code === "authNotEnabled") return "disabled";
      throw code === "noPasswordUser" ? noPasswordError(name) : error;
    }
  };
}

function noPasswordError(user: string): Error {
  const advice =
    user === rootName
      ? "give the password to another user with the role root"
      : `run "etcdctl user delete ${user}", and apply the file again`;
  return commandError(`the user ${user} was created without a password, and cannot get one: ${advice}`);
}

/** Returns the name in `--user`, or else the names in the client certificate. */
async function callersOf(session: Session): Promise<string[]> {
  const { auth, cert } = await session.cluster();
  if (auth !== undefined) return "username" in auth ? [auth.username] : [];
  return session.shell.readCertificates?.(cert)[0]?.names ?? [];
}

function send(session: Session, change: AccessChange, passwords: ReadonlyMap<string, string>): Promise<unknown> {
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
function changeText(change: AccessChange): string {
  const shown = (name: string) => terminalText(bytesOf(name));

  if ("permission" in change)
    return `role ${shown(change.role)}: ${change.action} ${permissionText(change.permission)}`;
  if (!("user" in change)) return `role ${shown(change.role)}: ${change.action.replace(" role", "")}`;
  if ("role" in change) return `user ${shown(change.user)}: ${change.action} ${shown(change.role)}`;
  return `user ${shown(change.user)}: ${change.action.replace(" user", "")}`;
}
