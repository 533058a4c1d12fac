/**
 * Opens a data directory of an earlier release with the current build, and compares its keys, leases, v2 tree, alarms,
 * members, users and roles before and after the upgrade.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EtcdClient, eventually, freePorts, type Message, ServerProcess } from "../harness/index.ts";
import { type Release, workingTree } from "./releases.ts";
import { requestV2, rootPassword } from "./v2-requests.ts";

const bytes = (text: string) => Buffer.from(text);
const allKeys = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
const lastKey = { key: bytes("deleted last") };

/** A running server and a connection to it. */
interface Session {
  readonly server: ServerProcess;
  readonly client: EtcdClient;
  readonly hasAuth: boolean;
}

/**
 * Writes data with a release, stops it with `signal`, and checks that the data is unchanged after each of two starts of
 * the new build.
 */
export async function checkDataDirectory(release: Release, signal: "SIGTERM" | "SIGKILL"): Promise<string> {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-upgrade-"));
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const flags = ["--snapshot-count", "30", "--bcrypt-cost", "4", "--log-level", "info"];
  const during = async <T>(root: string, work: (session: Session) => Promise<T>): Promise<T> => {
    const binary = join(root, "bin/etcd");
    const server = await ServerProcess.spawn({ binary, dataDir, ports: [clientPort, peerPort], flags });
    const client = new EtcdClient(server.endpoint);
    try {
      return await work({ server, client, hasAuth: release.hasAuth });
    } finally {
      client.close();
      await server.kill(signal);
    }
  };
  try {
    const { revisions, before } = await during(release.root, async (session) => {
      await session.server.waitUntilHealthy(60_000);
      const revisions = await fill(session);
      const before = await readAll(session, revisions);
      // After SIGKILL this write is in the WAL only.
      await session.client.call("KV.DeleteRange", lastKey);
      return { revisions, before };
    });
    for (const start of ["first", "second"]) {
      if (start === "second" && release.isStoreMigrated) await during(release.root, expectRefusal);
      await during(workingTree, async (session) => {
        // Wait for a request to succeed, because `/health` fails while the NOSPACE alarm from `fill` is raised.
        await eventually("it serves", () =>
          release.hasAuth ? logIn(session) : session.client.call("KV.Range", lastKey),
        );
        assert.deepEqual(await readAll(session, revisions), before, `the data differs at the ${start} start`);
        const { count, header } = await session.client.call("KV.Range", lastKey);
        assert.deepEqual([count, Number(header.revision)], ["0", revisions.newest + 1]);
      });
    }
    return (
      `${revisions.newest - revisions.compacted + 1} revisions, leases, v2, ` +
      `alarms${release.hasAuth ? ", users and roles" : ""}`
    );
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

/** Asserts that the old release exits with code 1 on a migrated store, instead of serving empty or stale data. */
async function expectRefusal({ server }: Session): Promise<void> {
  await eventually("the release refuses the migrated directory", async () => !server.alive || undefined);
  assert.deepEqual(await server.exited, { code: 1, signal: null });
}

/** The range of revisions that is readable after `fill`. */
interface Revisions {
  readonly compacted: number;
  readonly newest: number;
}

async function fill(session: Session): Promise<Revisions> {
  const { client, server } = session;
  const put = (key: Buffer, value: Buffer) => client.call("KV.Put", { key, value });
  for (let batch = 0; batch < 10; batch++) {
    const keys = Array.from({ length: 100 }, (_, i) => bytes(`/registry/pods/${batch}/${i}`));
    await client.call("KV.Txn", { success: keys.map((key) => ({ requestPut: { key, value: key } })) });
    await put(bytes("history"), bytes(`before the compaction ${batch}`));
  }
  const { header } = await client.call("KV.DeleteRange", {
    key: bytes("/registry/pods/3"),
    rangeEnd: bytes("/registry/pods/5"),
  });
  await client.call("KV.Compact", { revision: header.revision, physical: true });
  for (const [ID, TTL] of [
    [1, 3600],
    [2, 7200],
    [3, 600],
    [4, 900],
  ])
    await client.call("Lease.LeaseGrant", { ID, TTL });
  for (const lease of [1, 2, 3]) await client.call("KV.Put", { key: bytes(`leased ${lease}`), lease });
  await client.call("Lease.LeaseRevoke", { ID: 3 });
  await put(bytes("history"), bytes("changed"));
  await client.call("KV.DeleteRange", { key: bytes("history") });
  await put(bytes("history"), bytes("created again"));
  await put(Buffer.of(0, 255, 128), Buffer.from(Array.from({ length: 256 }, (_, i) => i)));
  await put(Buffer.alloc(5_000, "long key"), bytes(""));
  await put(bytes("large"), Buffer.alloc(1_200_000, "large value"));
  const last = await put(lastKey.key, bytes("x"));
  for (const [method, path] of [
    ["PUT", "/dir/key?value=gr%C3%BC%C3%9F"],
    ["PUT", "/dir/_hidden?value=1"],
    ["PUT", "/empty?dir=true"],
    ["PUT", "/expiring?value=1&ttl=3600"],
    ["POST", "/queue?value=1"],
    ["PUT", "/gone?value=1"],
    ["DELETE", "/gone"],
  ] as const)
    assert.ok((await requestV2(server.endpoint, { method, path })).status < 300, `${method} ${path}`);
  if (session.hasAuth) await addUsers(session);
  await client.call("Maintenance.Alarm", { action: 1, alarm: 1, memberID: header.memberId });
  return { compacted: Number(header.revision), newest: Number(last.header.revision) };
}

async function addUsers(session: Session): Promise<void> {
  const { client } = session;
  for (const name of ["root", "reader"]) {
    await client.call("Auth.RoleAdd", { name });
    await client.call("Auth.UserAdd", { name, password: rootPassword });
    await client.call("Auth.UserGrantRole", { user: name, role: name });
  }
  const perm = { permType: 0, key: bytes("/registry/"), rangeEnd: bytes("/registry0") };
  await client.call("Auth.RoleGrantPermission", { name: "reader", perm });
  await client.call("Auth.AuthEnable", {});
  await logIn(session);
}

async function logIn({ client }: Session): Promise<true> {
  client.token = (await client.call("Auth.Authenticate", { name: "root", password: rootPassword })).token;
  return true;
}

/**
 * Reads the member's state for comparison. It reads only what is unaffected by the one write that follows revision
 * `newest`.
 */
async function readAll({ client, server, hasAuth }: Session, { compacted, newest }: Revisions): Promise<unknown> {
  const read = async (method: string, request: Message = {}) => ({
    ...(await client.call(method, request)),
    header: undefined,
  });
  const state: Record<string, unknown> = {};
  for (let revision = compacted; revision <= newest; revision++)
    state[`revision ${revision}`] = await read("KV.Range", { ...allKeys, revision });
  await assert.rejects(read("KV.Range", { ...allKeys, revision: compacted - 1 }), /has been compacted/);
  state["hash"] = await read("Maintenance.HashKV", { revision: newest });
  for (const ID of [1, 2, 3, 4]) {
    const { grantedTTL, keys } = await read("Lease.LeaseTimeToLive", { ID, keys: true });
    state[`lease ${ID}`] = { grantedTTL, keys };
  }
  state["alarms"] = await read("Maintenance.Alarm", { action: 0 });
  state["members"] = await read("Cluster.MemberList");
  for (const path of ["/?recursive=true&sorted=true", "/dir/_hidden", "/gone?wait=true&waitIndex=1"])
    state[`v2 ${path}`] = (await requestV2(server.endpoint, { path })).body;
  if (!hasAuth) return state;
  state["users"] = [await read("Auth.UserList"), await read("Auth.UserGet", { name: "reader" })];
  state["roles"] = [await read("Auth.RoleList"), await read("Auth.RoleGet", { role: "reader" })];
  return state;
}
