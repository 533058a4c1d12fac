/** Tests that a new cluster has one history in its archive, and which timelines count as histories. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AuthRoleAddRequest, Request } from "@etcd-ts/proto";
import { put } from "../../member/testing/index.ts";
import { standingOf } from "../backup/archive/index.ts";
import { readTimelineRecord } from "../backup/index.ts";
import { FakeHost, MemoryArchive } from "../testing/index.ts";

/** Bootstraps a cluster at the time `startMs`, and waits for its first uploads. */
async function bootstrap(archive: MemoryArchive, startMs = 0) {
  const host = new FakeHost();
  host.clock.advance(startMs);
  host.backup = () => ({ store: archive.connect(), intervalMs: 100, snapshotIntervalMs: 1e9, retentionMs: 1e9 });
  const member = await host.start();
  await host.done((done) => void member.published().then(() => done(), done));

  const settle = async () => {
    for (let round = 0; round < 10; round++) await host.pass(100);
    await host.until(() => member.backupStatus()!.newestRestorable?.index === member.appliedIndex);
  };
  const proposeV2 = (request: Partial<Request>) =>
    host.done((done) => member.proposeV2(Request.create(request), (error) => done(error))).then(settle);
  const role = AuthRoleAddRequest.encode({ name: "reader" });
  const write = {
    key: () => put(host, member, "key").then(settle),
    "v2 key": () => proposeV2({ method: "PUT", path: "/1/key", val: "value" }),
    role: () => host.done((done) => member.propose("authRoleAdd", role, (error) => done(error))).then(settle),
  };

  await settle();
  return { member, settle, proposeV2, write, error: () => member.backupStatus()!.error };
}

async function standingsIn(archive: MemoryArchive): Promise<string[]> {
  return (await archive.timelines()).map((one, _, all) => standingOf(one, all));
}

/** Returns the archived request that has recorded the timeline, as another member would have proposed it. */
async function rivalRecord(archive: MemoryArchive): Promise<Request> {
  const { timeline } = (await archive.timelines())[0]!;
  const { entries } = await timeline.read((await timeline.listSegments(0))[0]!);
  const entry = entries.find(({ data }) => new TextDecoder().decode(data).includes(timeline.path))!;
  const request = Request.decode(entry.data);
  return { ...request, val: request.val.replace(/Z-[0-9a-f]{8}/, "Z-ffffffff") };
}

test("a second member's late proposal does not replace the timeline of a new cluster", async () => {
  const archive = new MemoryArchive();
  const { member, proposeV2 } = await bootstrap(archive);
  const record = readTimelineRecord(member.v2);

  await proposeV2(await rivalRecord(archive));
  assert.deepEqual([readTimelineRecord(member.v2), await standingsIn(archive)], [record, ["default"]]);
});

test("if a member of release 1.3 replaces a new cluster's timeline, the new one is the default, also without a key", async () => {
  const archive = new MemoryArchive();
  archive.keys = ["key"];
  const { proposeV2, write, error } = await bootstrap(archive);

  await proposeV2({ ...(await rivalRecord(archive)), prevExist: undefined });
  await write.key();
  assert.equal(error(), undefined);
  assert.equal((await archive.restore()).point.revision, 2);
  assert.deepEqual(archive.warnings, []);

  archive.keys = [];
  assert.deepEqual(await standingsIn(archive), ["superseded", "default"]);
});

test("a replaced timeline that has only the cluster's first role is not offered for a restore", async () => {
  const archive = new MemoryArchive();
  const { proposeV2, write, error } = await bootstrap(archive);
  await write.role();

  await proposeV2({ ...(await rivalRecord(archive)), prevExist: undefined });
  await write.key();
  assert.match(error()!, /If this timeline is production's/);
});

test("a new cluster replaces a stopped one that never had a write", async () => {
  const archive = new MemoryArchive();
  await bootstrap(archive);
  const { error } = await bootstrap(archive, 60_000);
  assert.deepEqual([await standingsIn(archive), error()], [["superseded", "default"], undefined]);
});

for (const kind of ["key", "v2 key", "role"] as const) {
  test(`a timeline with one ${kind} is the default beside a cluster that began empty, whose first write is an open question`, async () => {
    const archive = new MemoryArchive();
    const first = await bootstrap(archive);
    await first.write[kind]();

    const second = await bootstrap(archive, 60_000);
    assert.deepEqual(await standingsIn(archive), ["default", "side branch"]);
    assert.match(second.error()!, /began empty.*snapshot restore/);
    await archive.verify();

    await second.write[kind]();
    assert.deepEqual(await standingsIn(archive), ["default", "side branch"]);
    await assert.rejects(archive.verify(), /has writes that the default timeline lacks/);
  });
}

test("a timeline whose writes cannot be read still counts as a history", async () => {
  const archive = new MemoryArchive();
  const first = await bootstrap(archive);
  await first.write.role();
  archive.objects.delete(archive.names(".segment")[0]!);

  await (await bootstrap(archive, 60_000)).write.key();
  assert.deepEqual(await standingsIn(archive), ["default", "side branch"]);
});
