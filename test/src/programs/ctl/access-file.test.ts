/** Tests `etcdctl auth export` and `auth apply`, against this server and Go's. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { bin, skipWithout } from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";
import { startDataServer } from "./data-server.ts";

const declared = `roles:
  app:
    - { access: readwrite, prefix: /app/ }
    - { access: readwrite, key: /app/ }
users:
  root: { roles: [root], passwordFile: root.txt }
  alice: { roles: [app], passwordFile: alice.txt }
  bob: { roles: [app] }
`;

async function checkAccessFile(context: TestContext, binary: string): Promise<void> {
  const etcd = await startDataServer({ binary, flags: ["--bcrypt-cost=4"] });
  context.after(() => etcd.stop());
  const dir = freshDirectory(context);
  const save = (name: string, text: string) => writeFileSync(join(dir, name), text);
  const apply = async (text: string, ...flags: string[]) => {
    save("access.yaml", text);
    const { code, stdout, stderr } = await etcd.run(
      [`--user root:r auth apply ${dir}/access.yaml`, ...flags].join(" "),
    );
    return `${code} ${stdout}${stderr}`;
  };

  save("root.txt", "r\n");
  assert.match(await apply(declared), /^3 .*alice.txt/);
  save("alice.txt", "\ufeffa\r\n");
  assert.match(await apply(declared.replace("[app] }", "[ap] }")), /^1 .*the role ap,/);
  assert.match(await apply(declared, "--dry-run"), /^0 role app: add\n.*would make 9 changes/s);
  assert.equal(await etcd.ctl("auth export"), "roles: {}\nusers: {}\n");

  assert.match(await apply("users: { root: { roles: [root] } }"), /^1 .*nobody could log in/s);
  assert.match(await apply("users: { alice: { roles: [] } }"), /^0 user alice: add, without a password/);
  assert.match(await apply(declared), /^0 .*Made 9 changes.*restrict nobody/s);
  await etcd.ctl("auth enable");
  await etcd.ctl("--user alice:a put /app/a 1");
  assert.equal(await apply(declared, "--prune"), "0 Made 0 changes.\n");
  assert.equal(await apply(await etcd.ctl("--user root:r auth export"), "--prune"), "0 Made 0 changes.\n");

  assert.match(await apply("users: { bob: { passwordFile: alice.txt } }"), /^1 .*created without a password/s);
  assert.match(await apply("roles: {}", "--prune"), /^128 .*--allow-empty/);

  save("root.txt", "r2");
  save("alice.txt", "a2");
  const narrowed = declared.replaceAll("readwrite", "read").replace(/.*bob.*/, "");
  assert.match(await apply(narrowed, "--prune"), /^0 user bob: delete\n.*user root: set password\nMade/s);
  assert.equal(await etcd.ctl("--user alice:a2 get /app/a"), "/app/a\n1\n");
  assert.match((await etcd.run("--user alice:a2 put /app/ 2")).stderr, /permission denied/);
  assert.equal(await etcd.ctl("--user root:r2 user list"), "alice\nroot\n");
}

test("an access file is validated first, applied once, exported and pruned", (context) =>
  checkAccessFile(context, bin("etcd")));

test("an access file works on Go's etcd", { skip: skipWithout("etcd") }, (context) =>
  checkAccessFile(context, process.env["ETCD_TS_PEER"] ?? "etcd"),
);

test("the chart's rounds change nothing for an hour, undo a change, and revoke in spite of other mistakes", async (context) => {
  const etcd = await startDataServer({ binary: bin("etcd"), flags: ["--bcrypt-cost=4"] });
  context.after(() => etcd.stop());
  const dir = freshDirectory(context);
  for (const line of ["user add root:r", "auth enable"]) await etcd.ctl(line);
  const root = (line: string) => etcd.ctl(`--user root:r ${line}`);
  const round = async (access: object) => {
    const flags = `--prune --state-file=${dir}/state --password-dir=${dir}`;
    const { code, stdout, stderr } = await etcd.run(`--user root:r auth reconcile ${JSON.stringify(access)} ${flags}`);
    return `${code} ${stdout}${stderr}`;
  };

  writeFileSync(join(dir, "PASSWORD"), "p");
  const roles = { app: [{ access: "readwrite", prefix: "/" }] };
  const withPassword = { roles: ["app"], passwordEnv: "PASSWORD" };
  const access = { roles, users: { shop: { roles: ["app"] }, old: withPassword } };
  assert.match(await round(access), /^0 role app: add/);
  const status = await root("auth status");
  for (let seconds = 0; seconds < 3_600; seconds += 15) assert.equal(await round(access), "0 ");
  assert.equal(await root("auth status"), status);

  await root("user add stray:s");
  assert.equal(await round(access), "0 user stray: delete\n");

  const mistakes = {
    roles: { ...roles, reversed: [{ access: "read", key: "b", rangeEnd: "a" }] },
    users: { shop: withPassword, typo: { roles: ["ap"], passwordEnv: "MISSING" } },
  };
  assert.match(
    await round(mistakes),
    /^1 user old: delete\n.*role reversed: .*user typo: cannot read the password.*the role ap,/s,
  );
  await etcd.ctl("--user shop:p put /a 1");
});

test("a round that cannot use a password's secret changes no password, creates no user, and fails", async (context) => {
  const etcd = await startDataServer({ binary: bin("etcd"), flags: ["--bcrypt-cost=4"] });
  context.after(() => etcd.stop());
  const dir = freshDirectory(context);
  const save = (name: string, text: string) => writeFileSync(join(dir, name), text);
  for (const line of ["user add root:r", "auth enable"]) await etcd.ctl(line);

  // The chart also passes the passwords of the pod's start as variables.
  const env = { ETCDCTL_ENDPOINTS: etcd.endpoint, ETCDCTL_USER: "root", ETCDCTL_PASSWORD: "r", ROOT: "r", SHOP: "old" };
  const users = { root: { roles: ["root"], passwordEnv: "ROOT" }, shop: { roles: [], passwordEnv: "SHOP" } };
  const round = async (more = {}, folder = dir) => {
    const flags = [`--state-file=${dir}/state`, `--password-dir=${folder}`, "--command-timeout=60s"];
    const args = ["auth", "reconcile", JSON.stringify({ users: { ...users, ...more } }), ...flags];
    const { code, stdout, stderr } = await runInProcess({ args, env });
    return `${code} ${Buffer.from(stdout)}${stderr}`;
  };

  assert.equal(await round({}, join(dir, "no folder")), "0 user shop: add\n");
  await etcd.ctl("--user shop:old user get shop");

  save("ROOT", "r");
  save("SHOP", "current");
  assert.match(await round(), /^0 user shop: /);

  rmSync(join(dir, "SHOP"));
  const added = { roles: [], passwordEnv: "NEW" };
  assert.match(await round({ added }), /^1 Error: user shop: cannot read the password.*user added: cannot read/);
  assert.equal(await etcd.ctl("--user root:r user list"), "root\nshop\n");
  await etcd.ctl("--user shop:current user get shop");

  save("SHOP", "current");
  assert.equal(await round(), "0 ");

  // Without authentication, the pod's outdated login does not stop it.
  for (const line of ["auth disable", "user passwd root --interactive=false"])
    await etcd.ctl(`--user root:r ${line}`, "new\n");
  save("ROOT", "new");
  assert.match(await round(), /^1 .*user root: the secret has a new password/s);
  await etcd.ctl("auth enable");
  await etcd.ctl("--user root:new user list");
});
