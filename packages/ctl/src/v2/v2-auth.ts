/** The v2 commands for authentication: `auth`, `user` and `role`. */
import { cleanUrlPath } from "@etcd-ts/proto";
import { type Flag, listFlag, switchFlag, textFlag } from "../cli/index.ts";
import { percentEncode, type V2Client, type V2Request } from "./v2-client.ts";
import type { V2Command } from "./v2-command.ts";
import type { V2Session } from "./v2-session.ts";

function switchCommand(name: "enable" | "disable", done: string): V2Command {
  return {
    name,
    usage: `${name} auth access controls`,
    async run(session) {
      if (session.args.length > 0) session.refuse("No arguments accepted");
      const method = name === "enable" ? "PUT" : "DELETE";
      await session.ask(await session.client(), { path: "/auth/enable", method });
      session.shell.out(`${done}\n`);
    },
  };
}

/** Returns a client and the user or role name. Exits with an error unless that name is the only argument. */
async function named(session: V2Session, what: string): Promise<{ client: V2Client; name: string }> {
  const [name] = session.args;
  if (name === undefined || session.args.length !== 1) return session.refuse(`Please provide a ${what}`);
  return { client: await session.client(), name };
}

const userPath = (name: string): string => `/auth/users/${percentEncode(name)}`;
const rolePath = (name: string): string => `/auth/roles/${percentEncode(name)}`;

function listCommand(usage: string, what: "users" | "roles"): V2Command {
  return {
    name: "list",
    usage,
    async run(session) {
      if (session.args.length > 0) session.refuse("No arguments accepted");
      const response = await session.ask(await session.client(), { path: `/auth/${what}` }, [200]);
      const list = (response as Record<string, readonly { readonly user?: string; readonly role?: string }[] | null>)[
        what
      ];
      for (const { user, role } of list ?? []) session.shell.out(`${user ?? role}\n`);
    },
  };
}

const rolesFlag: Flag = listFlag("roles", "List of roles to grant or revoke");

function grantCommand(name: "grant" | "revoke", usage: string): V2Command {
  return {
    name,
    usage,
    args: "<user>",
    flags: [rolesFlag],
    async run(session) {
      const roles = session.flags.list("roles");
      if (roles.length === 0) session.refuse("No roles specified; please use `--roles`");
      const { client, name: user } = await named(session, "username");
      await session.ask(
        client,
        { path: userPath(user), method: "PUT", json: { user, roles: null, [name]: roles } },
        [200],
      );
      session.shell.out(`User ${user} updated\n`);
    },
  };
}

const userCommands: readonly V2Command[] = [
  {
    name: "add",
    usage: "add a new user for the etcd cluster",
    args: "<user>",
    async run(session) {
      const { client, name } = await named(session, "username");
      const colon = name.indexOf(":");
      const user = colon < 0 ? name : name.slice(0, colon);
      const password = colon < 0 ? await session.shell.promptSecret("New password: ") : name.slice(colon + 1);
      const json = { user, ...(password !== "" && { password }), roles: null };
      await session.ask(client, { path: userPath(user), method: "PUT", json });
      session.shell.out(`User ${user} created\n`);
    },
  },
  {
    name: "get",
    usage: "get details for a user",
    args: "<user>",
    async run(session) {
      const { client, name } = await named(session, "username");
      const response = await session.ask(client, { path: userPath(name) }, [200]);
      const { user, roles } = response as {
        user: string;
        roles: readonly (string | { readonly role: string })[] | null;
      };

      // Match Go's client, which prints an extra empty name for each role object. Scripts that split the output at
      // spaces rely on those empty names.
      const names = (roles ?? []).map((role) => (typeof role === "string" ? role : role.role));
      if (roles?.some((role) => typeof role !== "string")) names.unshift(...names.map(() => ""));
      session.shell.out(`User: ${user}\nRoles: ${names.join(" ")}\n`);
    },
  },
  listCommand("list all current users", "users"),
  {
    name: "remove",
    usage: "remove a user for the etcd cluster",
    args: "<user>",
    async run(session) {
      const { client, name } = await named(session, "username");
      await session.ask(client, { path: userPath(name), method: "DELETE" });
      session.shell.out(`User ${name} removed\n`);
    },
  },
  grantCommand("grant", "grant roles to an etcd user"),
  grantCommand("revoke", "revoke roles for an etcd user"),
  {
    name: "passwd",
    usage: "change password for a user",
    args: "<user>",
    async run(session) {
      const { client, name: user } = await named(session, "username");
      const password = await session.shell.promptSecret("New password: ");
      await session.ask(client, { path: userPath(user), method: "PUT", json: { user, password, roles: null } }, [200]);
      session.shell.out("Password updated\n");
    },
  },
];

/** Lists of paths that a role may read and write. */
interface V2Permissions {
  readonly read: readonly string[] | null;
  readonly write: readonly string[] | null;
}

interface V2Role {
  readonly role: string;
  readonly permissions: { readonly kv: V2Permissions };
}

function permissionCommand(name: "grant" | "revoke", usage: string): V2Command {
  const [verb, done] = name === "grant" ? ["Grant", "granted"] : ["Revoke", "revoked"];
  const access = name === "grant" ? ["read-only access", "write-only access"] : ["read access", "write access"];
  return {
    name,
    usage,
    args: "<role>",
    flags: [
      textFlag(
        "path",
        name === "grant" ? "Path granted for the role to access" : "Path revoked for the role to access",
      ),
      switchFlag("read", `${verb} ${access[0]}`),
      switchFlag("write", `${verb} ${access[1]}`),
      switchFlag("readwrite", `${verb} read-write access`, { short: "rw" }),
    ],
    async run(session) {
      const { flags, shell } = session;
      const path = flags.text("path");
      if (path === "") session.refuse("No path specified; please use `--path`");

      const canonical = cleanUrlPath(`/${path}`);
      if (canonical !== path) session.refuse(`Not canonical path; please use \`--path=${canonical}\``);
      const isRead = flags.isOn("read");
      const isWrite = flags.isOn("write");
      const isBoth = flags.isOn("readwrite");
      if ([isRead, isWrite, isBoth].filter(Boolean).length !== 1) {
        session.refuse("Please specify exactly one of --read, --write or --readwrite");
      }

      const { client, name: role } = await named(session, "role name");
      const before = await session.ask(client, { path: rolePath(role) }, [200]);
      const kv = { read: isWrite ? null : [path], write: isRead ? null : [path] };
      const json = { role, permissions: { kv: { read: null, write: null } }, [name]: { kv } };
      const request: V2Request = { path: rolePath(role), method: "PUT", json };
      const after = await session.ask(client, request, [200]);
      if (JSON.stringify(before) === JSON.stringify(after)) shell.out(`Role unchanged; already ${done}`);
      shell.out(`Role ${role} updated\n`);
    },
  };
}

const roleCommands: readonly V2Command[] = [
  {
    name: "add",
    usage: "add a new role for the etcd cluster",
    args: "<role>",
    async run(session) {
      const { client, name: role } = await named(session, "role name");
      const existing = await client.ask({ path: rolePath(role) }).catch(() => undefined);
      if (existing?.status === 200) session.refuse(`Role ${role} already exists`);
      const json = { role, permissions: { kv: { read: null, write: null } } };
      await session.ask(client, { path: rolePath(role), method: "PUT", json });
      session.shell.out(`Role ${role} created\n`);
    },
  },
  {
    name: "get",
    usage: "get details for a role",
    args: "<role>",
    async run(session) {
      const { client, name } = await named(session, "role name");
      const { role, permissions } = (await session.ask(client, { path: rolePath(name) }, [200])) as V2Role;
      const lines = (paths: readonly string[] | null): string => (paths ?? []).map((path) => `\t${path}\n`).join("");
      const { read, write } = permissions.kv;
      session.shell.out(`Role: ${role}\nKV Read:\n${lines(read)}KV Write:\n${lines(write)}`);
    },
  },
  listCommand("list all roles", "roles"),
  {
    name: "remove",
    usage: "remove a role from the etcd cluster",
    args: "<role>",
    async run(session) {
      const { client, name } = await named(session, "role name");
      await session.ask(client, { path: rolePath(name), method: "DELETE" });
      session.shell.out(`Role ${name} removed\n`);
    },
  },
  permissionCommand("grant", "grant path matches to an etcd role"),
  permissionCommand("revoke", "revoke path matches for an etcd role"),
];

/** The v2 commands that manage users and roles, and turn authentication on or off. */
export const v2AuthCommands: readonly V2Command[] = [
  { name: "user", usage: "user add, grant and revoke subcommands", commands: userCommands },
  { name: "role", usage: "role add, grant and revoke subcommands", commands: roleCommands },
  {
    name: "auth",
    usage: "overall auth controls",
    commands: [switchCommand("enable", "Authentication Enabled"), switchCommand("disable", "Authentication Disabled")],
  },
];
