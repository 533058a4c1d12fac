/** `etcdctl user`: manages users, their passwords and their roles. */
import { services } from "@etcd-ts/client";
import { authpb } from "@etcd-ts/proto";
import { type Command, onlyArgument, refuseArguments, switchFlag, textFlag } from "../cli/index.ts";
import { passwordOf, usageError } from "../ports/index.ts";
import { doneView, roleView, userListView, userView } from "../print/index.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

const { Auth } = services;
/** Call options without a deadline, because Go's etcdctl sets none for user and role requests. */
const unhurried = { timeoutMs: undefined };

/** Gets a new password: typed twice at the terminal, or with `--interactive=false` the first line of the input. */
async function newPassword({ shell, flags }: Session, name: string): Promise<string> {
  if (!flags.isOn("interactive")) return passwordOf(await shell.readLine());
  const first = await shell.promptSecret(`Password of ${name}: `);
  if (first === "") throw usageError("empty password");
  const second = await shell.promptSecret(`Type password of ${name} again for confirmation: `);
  if (first !== second) throw usageError("given passwords are different");
  return first;
}

const interactiveFlag = (usage: string) => switchFlag("interactive", usage, { preset: "true" });

const addCommand: Command<Session> = {
  use: "add <user name or user:password> [options]",
  short: "Adds a new user",
  flags: [
    interactiveFlag("Read password from stdin instead of interactive terminal"),
    textFlag("new-user-password", "Supply password from the command line flag"),
    switchFlag("no-password", "Create a user without password (CN based auth only)"),
  ],
  async run(session) {
    const { flags } = session;
    let name = onlyArgument(session, "user add command requires user name as its argument");
    const noPassword = flags.isOn("no-password");
    let password = noPassword ? "" : flags.text("new-user-password");
    if (!noPassword && password === "") {
      const cut = name.indexOf(":");
      // Splitting a SPIFFE ID at its colon would add the user "spiffe", with the rest of the ID as a guessable
      // password.
      if (name.startsWith("spiffe://")) throw usageError(`${name} logs in with its certificate: add --no-password`);
      if (cut === 0) throw usageError("empty user name is not allowed");
      password = cut < 0 ? await newPassword(session, name) : name.slice(cut + 1);
      if (cut > 0) name = name.slice(0, cut);
    }
    const options = authpb.UserAddOptions.create({ noPassword });
    const response = await session.call(Auth.UserAdd, { name, password, options }, unhurried);
    session.show(doneView(Auth.UserAdd.response, response, `User ${name} created`));
  },
};

const getCommand: Command<Session> = {
  use: "get <user name> [options]",
  short: "Gets detailed information of a user",
  flags: [switchFlag("detail", "Show permissions of roles granted to the user")],
  async run(session) {
    const { flags, shell } = session;
    const name = onlyArgument(session, "user get command requires user name as its argument");
    const response = await session.call(Auth.UserGet, { name }, unhurried);
    if (!flags.isOn("detail")) return session.show(userView(name, response));
    shell.out(`User: ${name}\n`);
    for (const role of response.roles) {
      shell.out("\n");
      session.show(roleView(role, await session.call(Auth.RoleGet, { role }, unhurried)));
    }
  },
};

const passwordCommand: Command<Session> = {
  use: "passwd <user name> [options]",
  short: "Changes password of user",
  flags: [interactiveFlag("If true, read password from stdin instead of interactive terminal")],
  async run(session) {
    const name = onlyArgument(session, "user passwd command requires user name as its argument");
    const password = await newPassword(session, name);
    const response = await session.call(Auth.UserChangePassword, { name, password }, unhurried);
    session.show(doneView(Auth.UserChangePassword.response, response, "Password updated"));
  },
};

/** Defines the command `etcdctl user`. */
export const userCommand: Command<Session> = {
  use: "user <subcommand>",
  short: "User related commands. Use `etcdctl user --help` to see subcommands",
  long: "User related commands",
  group: helpTitles.authentication,
  commands: [
    addCommand,
    {
      use: "delete <user name>",
      short: "Deletes a user",
      async run(session) {
        const name = onlyArgument(session, "user delete command requires user name as its argument");
        const response = await session.call(Auth.UserDelete, { name }, unhurried);
        session.show(doneView(Auth.UserDelete.response, response, `User ${name} deleted`));
      },
    },
    getCommand,
    {
      use: "list",
      short: "Lists all users",
      async run(session) {
        refuseArguments(session, "user list command requires no arguments");
        session.show(userListView(await session.call(Auth.UserList, {}, unhurried)));
      },
    },
    passwordCommand,
    {
      use: "grant-role <user name> <role name>",
      short: "Grants a role to a user",
      async run(session) {
        const [user, role] = session.args;
        if (user === undefined || role === undefined || session.args.length !== 2) {
          throw usageError("user grant command requires user name and role name as its argument");
        }
        const response = await session.call(Auth.UserGrantRole, { user, role }, unhurried);
        session.show(doneView(Auth.UserGrantRole.response, response, `Role ${role} is granted to user ${user}`));
      },
    },
    {
      use: "revoke-role <user name> <role name>",
      short: "Revokes a role from a user",
      async run(session) {
        const [name, role] = session.args;
        if (name === undefined || role === undefined || session.args.length !== 2) {
          throw usageError("user revoke-role requires user name and role name as its argument");
        }
        const response = await session.call(Auth.UserRevokeRole, { name, role }, unhurried);
        session.show(doneView(Auth.UserRevokeRole.response, response, `Role ${role} is revoked from user ${name}`));
      },
    },
  ],
};
