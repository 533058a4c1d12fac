/** Tests a start from the output of `etcdctl backup`: a WAL, a snapshot file with the v2 tree, and a bbolt file. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BulkWriter } from "@etcd-ts/bbolt";
import { Request } from "@etcd-ts/proto";
import { MemoryDisk } from "../../storage/backend/testing/index.ts";
import type { Member } from "../member.ts";
import { BareHost } from "../testing/bare-host.ts";

const pageBytes = 4096;
const database = "m1.etcd/member/snap/db";

/** Returns a bbolt file with one bucket and the given number of keys. */
function bbolt(bucket: string, { keys }: { keys: number }): Uint8Array {
  const file = new Uint8Array(4 * pageBytes);
  const writer = new BulkWriter({ write: (bytes, position) => file.set(bytes, position) });
  writer.bucket(new TextEncoder().encode(bucket));
  for (let key = 1; key <= keys; key++) writer.put(Uint8Array.of(key), new Uint8Array(10));
  writer.finish();
  return file;
}

/** Returns a data directory without its backend. Some keys are only in the snapshot file, and others in the log. */
async function backedUp(): Promise<BareHost> {
  const host = new BareHost();
  const member = await host.start({ snapshotCount: 5, snapshotCatchupEntries: 1 });
  await host.done((done) => void member.published().then(() => done()));
  for (let at = 0; at < 23; at++) {
    const request = Request.create({ method: "PUT", path: `/1/k/${at}`, val: `v${at}` });
    await host.done((done) => member.proposeV2(request, done));
  }
  await member.stop();
  host.store = new MemoryDisk();
  return host;
}

function valuesIn({ v2 }: Member): (string | undefined)[] {
  const read = (path: string) => v2.read({ path, recursive: false, sorted: false, nowMs: 0 }).event?.node.value;
  return [read("/1/k/0"), read("/1/k/19"), read("/1/k/22")];
}

test("a v2 backup is imported with its member and the keys of its snapshot and log, which survive a restart", async () => {
  const host = await backedUp();
  host.disk.place(database, bbolt("meta", { keys: 1 }));
  const member = await host.start({ forceNewCluster: true });
  await host.until(() => member.appliedIndex > 24);
  assert.deepEqual(valuesIn(member), ["v0", "v19", "v22"]);
  assert.deepEqual(
    member.membership.members.map(({ id, name, peerUrls }) => [id, name, peerUrls]),
    [[member.memberId, "m1", ["http://localhost:2380"]]],
  );
  await member.stop();
  const again = await host.start();
  assert.deepEqual(valuesIn(again), ["v0", "v19", "v22"]);
});

for (const bucket of ["key", "lease", "authUsers"])
  test(`a v2 backup whose bbolt file has data in the ${bucket} bucket is refused, because that data would be lost`, async () => {
    const host = await backedUp();
    host.disk.place(database, bbolt(bucket, { keys: 0 }));
    await (await host.start()).stop();
    host.store = new MemoryDisk();
    host.disk.place(database, bbolt(bucket, { keys: 1 }));
    await assert.rejects(host.begin(), /contains v3 data/);
  });

test("a bbolt file that cannot be read is refused", async () => {
  const host = await backedUp();
  host.disk.place(database, new Uint8Array(100));
  await assert.rejects(host.begin(), /snap\/db is damaged/);
});

test("a member that has lost its backend refuses to start with partial data", async () => {
  const host = await backedUp();
  await assert.rejects(host.begin(), /the backend is missing/);
});
