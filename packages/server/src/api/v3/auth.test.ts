import assert from "node:assert/strict";
import { test } from "node:test";
import { AuthUserAddRequest, authpb, type EtcdError, type MethodInfo, services } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { FakeHost } from "../../features/testing/index.ts";
import { text } from "../../member/testing/index.ts";
import type { LogFields, TokenSigner, VerifiedToken } from "../../ports/index.ts";
import { ApiMember, type ApiMemberOptions, type Identity, plainPasswords } from "./testing/api-member.ts";

const { Auth, Cluster, KV, Lease, Watch } = services;
const { READWRITE } = authpb.PermissionType;

/** Starts a member with authentication enabled and the users `root` and `u`; `u` may read and write `a`. */
async function fixture(options: ApiMemberOptions = {}) {
  const api = await ApiMember.start(options);
  for (const name of ["root", "u"]) await api.ask(Auth.UserAdd, { name, password: `password of ${name}` });
  await api.ask(Auth.RoleAdd, { name: "r" });
  const perm = { permType: READWRITE, key: text("a"), rangeEnd: new Uint8Array(0) };
  await api.ask(Auth.RoleGrantPermission, { name: "r", perm });
  await api.ask(Auth.UserGrantRole, { user: "root", role: "root" });
  await api.ask(Auth.UserGrantRole, { user: "u", role: "r" });
  await api.ask(Auth.AuthEnable);
  const logIn = async (name: string, password = `password of ${name}`) =>
    (await api.ask(Auth.Authenticate, { name, password })).token;
  const root = await logIn("root");
  const asRoot = <Request, Response>(method: MethodInfo<Request, Response>, request?: Partial<Request>) =>
    api.ask(method, request, { token: root });
  /** Reads `a`, and resolves to the error code, or to undefined if the read was authorized. */
  const refusal = (identity: Identity): Promise<string | undefined> =>
    api.ask(KV.Range, { key: text("a") }, identity).then(
      () => undefined,
      (error: EtcdError) => error.code,
    );
  return { api, logIn, root, asRoot, refusal };
}

test("a token is invalidated by a new password or by deleting its user, but not by role changes, and is ignored once auth is off", async () => {
  const { logIn, asRoot, refusal } = await fixture();
  const first = await logIn("u");
  await asRoot(Auth.RoleAdd, { name: "another" });
  assert.equal(await refusal({ token: first }), undefined);
  await asRoot(Auth.UserRevokeRole, { name: "u", role: "r" });
  assert.equal(await refusal({ token: first }), "permissionDenied");
  await asRoot(Auth.UserGrantRole, { user: "u", role: "r" });
  await asRoot(Auth.UserChangePassword, { name: "u", password: "a new password" });
  assert.equal(await refusal({ token: first }), "invalidAuthToken");
  await assert.rejects(logIn("u"), { code: "authFailed" });
  const second = await logIn("u", "a new password");
  assert.equal(await refusal({ token: second }), undefined);
  await asRoot(Auth.UserDelete, { name: "u" });
  assert.equal(await refusal({ token: second }), "invalidAuthToken");
  await asRoot(Auth.AuthDisable);
  assert.equal(await refusal({ token: second }), undefined);
});

test("a write that races with a change of users or roles is judged by the new permissions", async () => {
  const { logIn, api, asRoot } = await fixture();
  const token = await logIn("u");
  const put = () => api.ask(KV.Put, { key: text("a") }, { token });

  const [, { header }] = await Promise.all([asRoot(Auth.RoleAdd, { name: "unrelated" }), put()]);
  assert.equal(header?.revision, 2);

  const revocation = asRoot(Auth.UserRevokeRole, { name: "u", role: "r" });
  await assert.rejects(put(), { code: "permissionDenied" });
  await revocation;
});

test("a token that is not used expires", async () => {
  const { api, logIn, refusal } = await fixture();
  const token = await logIn("u");
  await api.host.pass(299_000);
  assert.equal(await refusal({ token }), undefined);
  await api.host.pass(301_000);
  assert.equal(await refusal({ token }), "invalidAuthToken");
});

test("a login fails if the user's password is changed while the old one is being verified", async () => {
  let change: (() => Promise<unknown>) | undefined;
  const passwords = {
    ...plainPasswords,
    async matches(password: string, hash: string) {
      const doChange = change;
      change = undefined;
      await doChange?.();
      return plainPasswords.matches(password, hash);
    },
  };
  const { logIn, asRoot } = await fixture({ passwords });
  change = () => asRoot(Auth.UserChangePassword, { name: "u", password: "a new password" });
  await assert.rejects(logIn("u"), { code: "authFailed" });
});

test("the passwords in UserAdd, UserChangePassword and a failed login appear neither in the WAL nor in the server's log", async () => {
  const lines: string[] = [];
  const note = (message: string, fields?: LogFields) => void lines.push(JSON.stringify([message, fields]));
  const log = { debug: note, info: note, warn: note, error: note };
  const host = new FakeHost();
  host.log = log;
  const passwords = { ...plainPasswords, hash: async () => "a hash" };
  const api = await ApiMember.start({ host, log, passwords });
  await api.ask(Auth.UserAdd, { name: "a", password: "secret-1" });
  await api.ask(Auth.UserAdd, { name: "b", password: "secret-2", options: { noPassword: true } });
  await api.ask(Auth.UserChangePassword, { name: "a", password: "secret-3" });
  await api.ask(Auth.UserAdd, { name: "root", password: "secret-4" });
  await api.ask(Auth.UserGrantRole, { user: "root", role: "root" });
  await api.ask(Auth.AuthEnable);
  await assert.rejects(api.ask(Auth.Authenticate, { name: "a", password: "secret-5" }));
  const written = await filesIn(host, "m1.etcd/member/wal");
  assert.match(written, /a hash|YSBoYXNo/);
  assert.doesNotMatch(written, /secret-/);
  assert.ok(lines.some((line) => line.includes("invalid authentication was requested")));
  assert.doesNotMatch(lines.join("\n"), /secret-/);
});

async function filesIn({ disk }: FakeHost, dir: string): Promise<string> {
  let found = "";
  for (const name of await disk.readdir(dir)) {
    const file = await disk.open(`${dir}/${name}`, "read");
    const content = new Uint8Array(Math.min(await file.sizeBytes(), 1_000_000));
    await file.read(content, 0);
    await file.close();
    found += new TextDecoder("latin1").decode(content);
  }
  return found;
}

test("a plaintext password from a member before 3.5 is hashed on apply, and the next backend commit waits for the hash", async () => {
  const host = new FakeHost();
  const finish: (() => void)[] = [];
  host.passwords = {
    hash: (password) => new Promise((resolve) => finish.push(() => resolve(`hash of ${password}`))),
  };
  const api = await ApiMember.start({ host });
  const { member } = api;
  const raw = AuthUserAddRequest.encode(AuthUserAddRequest.create({ name: "root", password: "in clear" }));
  await host.done((done) => member.propose("authUserAdd", raw, done));
  await api.ask(Auth.UserGrantRole, { user: "root", role: "root" });
  await api.ask(Auth.AuthEnable);
  const loggingIn = api.ask(Auth.Authenticate, { name: "root", password: "in clear" });
  let isCommitted = false;
  const committing = member.stateReader.open().then((reading) => {
    isCommitted = true;
    reading.close();
  });
  await host.pass(100);
  assert.equal(isCommitted, false);
  assert.equal(finish.length, 1);
  finish[0]!();
  assert.notEqual((await loggingIn).token, "");
  await api.settled(committing);
});

test("a password is not hashed for a caller who may not set it", async () => {
  let hashed = 0;
  const hash = (password: string) => {
    hashed++;
    return plainPasswords.hash(password);
  };
  const passwords = { ...plainPasswords, hash };
  const { api, logIn } = await fixture({ passwords });
  const token = await logIn("u");
  const before = hashed;
  const request = { name: "u", password: "a new password" };
  await assert.rejects(api.ask(Auth.UserChangePassword, request, { token }), { code: "permissionDenied" });
  await assert.rejects(api.ask(Auth.UserAdd, request), { code: "userEmpty" });
  assert.equal(hashed, before);
});

test("a short password is accepted with a warning, and one of more than 72 bytes is rejected", async () => {
  const warnings: string[] = [];
  const log = { debug() {}, info() {}, warn: (message: string) => void warnings.push(message), error() {} };
  const api = await ApiMember.start({ log });
  await api.ask(Auth.UserAdd, { name: "a", password: "short" });
  assert.deepEqual(warnings, ["weak password: it is short enough to guess"]);
  await api.ask(Auth.UserAdd, { name: "b", password: "x".repeat(72) });
  await assert.rejects(api.ask(Auth.UserAdd, { name: "c", password: "x".repeat(73) }), { code: "passwordTooLong" });
});

test("with trustsCertificates, a verified certificate's common name identifies a user, except in calls forwarded by a gRPC gateway", async () => {
  const { refusal } = await fixture({ trustsCertificates: true });
  const certified = (commonName: string, isVerified = true) => {
    const names = { commonName, dnsNames: [], ipAddresses: [], uris: [] };
    return { isVerified, certificate: names };
  };
  assert.equal(await refusal({ tls: certified("u") }), undefined);
  assert.equal(await refusal({ tls: certified("unknown") }), "permissionDenied");
  assert.equal(await refusal({ tls: certified("root", false) }), "userEmpty");
  const forwarded = Metadata.of([["grpcgateway-accept", "*/*"]]);
  assert.equal(await refusal({ tls: certified("root"), metadata: forwarded }), "userEmpty");
  // A token takes precedence over the certificate.
  assert.equal(await refusal({ tls: certified("root"), token: "unknown" }), "invalidAuthToken");
  const distrusting = await fixture();
  assert.equal(await distrusting.refusal({ tls: certified("root") }), "userEmpty");
});

test("a token is read from `token` or `authorization`, and a Bearer prefix is ignored", async () => {
  const { root, refusal } = await fixture();
  const as = (name: string, value: string) => refusal({ metadata: Metadata.of([[name, value]]) });
  assert.equal(await as("authorization", root), undefined);
  assert.equal(await as("authorization", `Bearer ${root}`), undefined);
  assert.equal(await as("x-token", root), "userEmpty");
});

test("an expired lease is revoked, regardless of who may write its keys", async () => {
  const { api, asRoot } = await fixture();
  await asRoot(Lease.LeaseGrant, { id: 7n, ttl: 5 });
  await asRoot(KV.Put, { key: text("secret"), lease: 7n });
  await api.host.until(() => !api.member.lessor.exists(7n));
  assert.equal((await asRoot(KV.Range, { key: text("secret") })).count, 0);
});

test("a signed token is verified only once, and is rejected if it is forged, has expired, or has another auth revision", async () => {
  const verified: string[] = [];
  const tokens = new Map<string, VerifiedToken>();
  const signer: TokenSigner = {
    refresh: () => false,
    async sign({ username, revision }) {
      const token = `${username} at ${revision}`;
      tokens.set(token, { username, revision, expiresMs: Date.UTC(2100, 0) });
      return token;
    },
    async verify(token) {
      verified.push(token);
      return tokens.get(token);
    },
  };
  const { api, logIn, asRoot, refusal } = await fixture({ signer });
  const token = await logIn("u");
  assert.equal(token, `u at ${api.member.auth.store.revision}`);
  for (let use = 0; use < 3; use++) assert.equal(await refusal({ token }), undefined);
  assert.equal(verified.filter((one) => one === token).length, 1);
  assert.equal(await refusal({ token: "forged" }), "invalidAuthToken");
  tokens.set("expired", { username: "u", revision: api.member.auth.store.revision, expiresMs: 1 });
  assert.equal(await refusal({ token: "expired" }), "invalidAuthToken");
  tokens.set("of another cluster", { username: "u", revision: 1_000, expiresMs: undefined });
  assert.equal(await refusal({ token: "of another cluster" }), "authOldRevision");
  await asRoot(Auth.RoleAdd, { name: "another" });
  assert.equal(await refusal({ token }), "authOldRevision");
});

test("a watch is authorized when it is created, with the token's state at that time", async () => {
  const { api, logIn, asRoot } = await fixture();
  const token = await logIn("u");
  const watch = async (key: string) =>
    (await api.first(Watch.Watch, { createRequest: { ...watchOf(key) } }, { token }))?.cancelReason;
  assert.equal(await watch("a"), "");
  assert.match((await watch("b"))!, /code = PermissionDenied desc = etcdserver: permission denied$/);
  await asRoot(Auth.UserDelete, { name: "u" });
  assert.match((await watch("a"))!, /code = Unauthenticated desc = etcdserver: invalid auth token$/);
});

function watchOf(key: string) {
  const request = { key: text(key), rangeEnd: new Uint8Array(0), startRevision: 0, watchId: 0, filters: [] };
  return { ...request, progressNotify: false, prevKv: false, fragment: false };
}

test("after a restart, authentication is still enabled and users and roles still exist, but earlier tokens are invalid", async () => {
  const { api, root } = await fixture();
  await api.settled(api.member.stop());
  const again = await ApiMember.start({ host: api.host });
  await assert.rejects(again.ask(Cluster.MemberList, {}, { token: root }), { code: "invalidAuthToken" });
  const { token } = await again.ask(Auth.Authenticate, { name: "root", password: "password of root" });
  const { users } = await again.ask(Auth.UserList, {}, { token });
  assert.deepEqual(users, ["root", "u"]);
  const { perm } = await again.ask(Auth.RoleGet, { role: "r" }, { token });
  assert.deepEqual(
    perm.map(({ permType }) => permType),
    [READWRITE],
  );
});
