/**
 * `etcdctl auth export` and `auth apply`: users and roles in a file. They use only etcd's API. The file's format and
 * the order of the changes are in `@etcd-ts/data`.
 */

import { basename } from "node:path";
import { services } from "@etcd-ts/client";
import { planAccess, readAccessFile, rootName, writeAccessFile } from "@etcd-ts/data";
import { type Command, onlyArgument, refuseArguments, switchFlag } from "../../cli/index.ts";
import { commandError, ExitError, exitCodes, type Shell, usageError } from "../../ports/index.ts";
import { fileErrorText } from "../../text/index.ts";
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

const { Auth } = services;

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
  for (const [user, password] of passwords) {
    const login = current.users.has(user) ? await tryLogin(user, password) : "accepted";
    if (login === "noPassword") throw noPasswordError(user);
    if (login !== "accepted") newPasswords.push(user);
  }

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

/** Reads the file, and the passwords to which it refers. */
async function readWanted(shell: Shell, path: string) {
  const wanted = await readAccessFile(await (path === "-" ? shell.readInput() : shell.readFile(path)));
  const folder = path.slice(0, -basename(path).length);

  const passwords = new Map<string, string>();
  for (const [name, user] of wanted.users) {
    const password = await readPassword(shell, { ...user, name, folder });
    if (password !== undefined) passwords.set(name, password);
  }
  return { wanted, passwords };
}
