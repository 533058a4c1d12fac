/**
 * `etcdctl auth reconcile`: one round of the Helm chart's setup pod. `auth apply` changes nothing if any part of its
 * file is wrong. Here nobody reads the error at once, so this command skips that part, applies the rest, and fails.
 *
 * Invariants: no mistake in one user or role holds up the revocation of another. A password whose file is missing
 * never falls back to a variable or an earlier round, because any earlier value may have leaked.
 */
import { services } from "@etcd-ts/client";
import {
  type Access,
  type AccessChange,
  type AccessUser,
  type Permission,
  planAccess,
  readAccessFile,
  rootName,
} from "@etcd-ts/data";
import { type Command, onlyArgument, switchFlag, textFlag, withSingleFlags } from "../../cli/index.ts";
import { commandError } from "../../ports/index.ts";
import { bytesOf, textOf } from "../../text/index.ts";
import type { Session } from "../session.ts";
import {
  callersOf,
  changeText,
  fetchAccess,
  noPasswordError,
  openLogins,
  readPassword,
  recreation,
  send,
} from "./access-requests.ts";

/** The usable part of a declaration, and what is wrong with the rest. */
interface Declaration extends Access {
  readonly roles: Map<string, readonly Permission[]>;
  readonly users: Map<string, AccessUser>;
  readonly passwords: Map<string, string>;
  /** The roles that have an invalid permission, and therefore stay as they are. */
  readonly invalidRoles: string[];
  /** The users whose password is unknown. They keep the one that they have, and are not created. */
  readonly unknownPasswords: string[];
  readonly problems: string[];
}

const removals: readonly AccessChange["action"][] = ["delete user", "delete role", "revoke role", "revoke"];
/** The least by which a recovery raises the revision. */
const revisionsPerRecovery = 1_000_000_000;

/** Defines the hidden command `etcdctl auth reconcile`. */
export const reconcileCommand: Command<Session> = withSingleFlags({
  use: "reconcile <json>",
  short: "Applies the users and roles of the Helm chart, if anything has changed",
  isHidden: true,
  isWhole: true,
  flags: [
    switchFlag("prune", "Delete the users and roles that are not declared, except root"),
    switchFlag("require-auth", "Fail while authentication is disabled"),
    textFlag("state-file", "Private file for what was last applied, including the passwords"),
    textFlag("password-dir", "Folder whose files replace the variables that passwordEnv names, if it exists"),
  ],
  run: (session) => reconcile(session).catch((error) => Promise.reject(session.failure(error))),
});

async function reconcile(session: Session): Promise<void> {
  const { shell, flags } = session;
  const declared = await readDeclaration(session);
  const { problems } = declared;
  const path = flags.text("state-file");

  // A comparison takes a request for each user and role, and a login for each password.
  const before = await readState(session, declared);
  if (before.text !== (await shell.readFile(path).then(textOf, () => ""))) {
    const knownCount = problems.length;
    await applyDeclaration(session, declared);

    // Somebody else may have made a change meanwhile, so only a round that changes nothing settles the state. But while
    // authentication is off, every round sets the passwords.
    const { text } = before.isEnabled ? before : await readState(session, declared);
    const file = await shell.createFile(path);
    await file.write(bytesOf(problems.length === knownCount ? text : ""));
    await file.finish();
  }

  if (!before.isEnabled && flags.isOn("require-auth"))
    problems.push('users and roles restrict nobody until you run "etcdctl auth enable"');
  if (problems.length > 0) throw commandError(problems.join("; "));
}

/** Returns a text that changes with the declaration, with the cluster's users and roles, and with each recovery. */
async function readState(session: Session, { passwords }: Declaration) {
  const { header, enabled, authRevision } = await session.call(services.Auth.AuthStatus, {});
  const history = `${header?.clusterId} ${Math.floor((header?.revision ?? 0) / revisionsPerRecovery)}`;

  const text = JSON.stringify([history, String(authRevision), enabled, session.args, [...passwords]]);
  return { text, isEnabled: enabled };
}

async function readDeclaration(session: Session): Promise<Declaration> {
  const { roles = {}, users = {} } = JSON.parse(onlyArgument(session, "auth reconcile needs one argument"));
  const declared: Declaration = {
    roles: new Map(),
    users: new Map(),
    passwords: new Map(),
    invalidRoles: [],
    unknownPasswords: [],
    problems: [],
  };
  const noting = (subject: string) => (error: Error) => void declared.problems.push(`${subject}: ${error.message}`);

  for (const [name, permissions] of Object.entries(roles)) {
    const file = bytesOf(JSON.stringify({ roles: { [name]: permissions } }));
    const access = await readAccessFile(file).catch(noting(`role ${name}`));
    if (access === undefined) declared.invalidRoles.push(name);
    for (const role of access?.roles ?? []) declared.roles.set(...role);
  }

  for (const [name, user] of Object.entries<AccessUser>(users)) {
    declared.users.set(name, { roles: [...new Set(user.roles.map(String))] });
    try {
      const password = await currentPassword(session, name, user);
      if (password !== undefined) declared.passwords.set(name, password);
    } catch (error) {
      declared.unknownPasswords.push(name);
      noting(`user ${name}`)(error as Error);
    }
  }
  return declared;
}

/** Returns the password in a user's Secret, if the user has one. Rejects if it cannot be read, or must not be set. */
async function currentPassword(session: Session, name: string, user: AccessUser): Promise<string | undefined> {
  const { readFile } = session.shell;
  const { passwordEnv } = user;
  const folder = session.flags.text("password-dir");

  // The folder outlasts a missing Secret. Only where there is none are the variables the passwords.
  const env = { ...session.shell.env };
  const isAbsent = (error: { readonly code?: string }) => error.code === "ENOENT";
  if (passwordEnv !== undefined && !(await readFile(folder).then(() => false, isAbsent))) {
    const bytes = await readFile(`${folder}/${passwordEnv}`).catch(({ message }: Error) => {
      throw new Error(`cannot read the password, so it stays as it is: restore its secret (${message})`);
    });
    env[passwordEnv] = textOf(bytes);
  }
  const password = await readPassword({ env, readFile }, { ...user, name, folder: "" });

  // The pod logs in with the password of its start, so setting a new one would lock it out.
  const { auth } = await session.cluster();
  const isOwn = auth !== undefined && "username" in auth && auth.username === name;
  if (isOwn && password !== undefined && password !== auth.password)
    throw new Error(`the secret has a new password: run "etcdctl user passwd ${name}", and restart the pods`);
  return password;
}

async function applyDeclaration(session: Session, declared: Declaration): Promise<void> {
  const { passwords, problems } = declared;
  const current = await fetchAccess(session);
  const options = { prunes: session.flags.isOn("prune"), callers: await callersOf(session) };
  const wanted = feasiblePart(declared, { ...options, current });
  const { newPasswords, recreated } = await comparePasswords(session, declared, { ...options, current });

  // The safe order is lost after a failure, so from then on access is only taken away.
  let hasFailed = false;
  for (const change of planAccess(current, wanted, { ...options, newPasswords })) {
    if (hasFailed && !removals.includes(change.action)) continue;

    try {
      const recreates = change.action === "set password" && recreated.includes(change.user);
      for (const step of recreates ? await recreation(session, change.user) : [change])
        await send(session, step, passwords);
      session.shell.out(`${changeText(change)}\n`);
    } catch (error) {
      // This rejects during an outage, after which the next round starts over.
      await readState(session, declared);
      problems.push((error as Error).message);
      hasFailed = true;
    }
  }
}

interface Situation {
  readonly current: Access;
  readonly prunes: boolean;
  readonly callers: readonly string[];
}

/** Returns the declaration without the roles and users that cannot be created, and with the pod's own user. */
function feasiblePart(declared: Declaration, { current, prunes, callers }: Situation): Access {
  const { invalidRoles, unknownPasswords, problems } = declared;
  const roles = new Map(declared.roles);
  for (const name of invalidRoles) roles.set(name, current.roles.get(name) ?? []);

  const exists = (role: string) => role === rootName || roles.has(role) || (!prunes && current.roles.has(role));
  const users = new Map<string, AccessUser>();
  for (const [name, user] of declared.users) {
    const unknown = user.roles.filter((role) => !exists(role));
    if (unknown.length > 0) problems.push(`the user ${name} has the role ${unknown[0]}, which auth.roles lacks`);

    // A user who is created without a password cannot get one later.
    if (unknownPasswords.includes(name) && !current.users.has(name)) continue;
    users.set(name, { roles: user.roles.filter(exists) });
  }

  for (const name of callers.filter((one) => one !== rootName && current.users.get(one)?.roles.includes(rootName))) {
    if (users.get(name)?.roles.includes(rootName) ?? !prunes) continue;
    problems.push(`the setup pod logs in as ${name}: declare that user with the role root`);
    users.set(name, { roles: [...(users.get(name)?.roles ?? []), rootName] });
  }
  return { roles, users };
}

/** Returns the users whose password differs, and those among them who can get one only by being created again. */
async function comparePasswords(
  session: Session,
  { passwords, problems }: Declaration,
  { current, callers }: Situation,
) {
  const tryLogin = await openLogins(session);
  const newPasswords: string[] = [];
  const recreated: string[] = [];

  for (const [user, password] of passwords) {
    if (!current.users.has(user)) continue;
    const login = await tryLogin(user, password).catch((error: Error) => void problems.push(error.message));
    if (login === undefined || login === "accepted") continue;

    if (login === "noPassword" && [rootName, ...callers].includes(user)) problems.push(noPasswordError(user).message);
    else newPasswords.push(user);
    if (login !== "refused") recreated.push(user);
  }
  return { newPasswords, recreated };
}
