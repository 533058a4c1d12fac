import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "@etcd-ts/proto";
import { ended } from "../lib/ended.ts";
import type { MemberState } from "../member/index.ts";
import { text } from "../member/testing/index.ts";
import {
  type CoreState,
  type Extension,
  Extensions,
  replicatedSetting,
  snapshotPrefixesOf,
} from "../state/apply/index.ts";
import { nobody } from "../state/auth/index.ts";
import { locateTarget } from "./backup/archive/index.ts";
import { detachFromCluster } from "./backup/index.ts";
import { extensionKinds, extensions as released } from "./extensions.ts";
import { FakeCluster, MemoryArchive } from "./testing/index.ts";

const codec = {
  encode: text,
  decode(bytes: Uint8Array) {
    if (bytes.length === 0) throw etcdError("invalidLimit");
    return new TextDecoder().decode(bytes);
  },
};
const shared = replicatedSetting({ kind: "shared", codec, scope: "data" });
const own = replicatedSetting({ kind: "own", codec, scope: "cluster" });
const extensions = [...released, shared, own];

const valuesOf = ({ state }: { readonly state: MemberState }) =>
  [shared, own].map((one) => state.extensions.stateOf(one).value);

function set(cluster: FakeCluster, extension: typeof own, value: string): Promise<void> {
  const member = cluster.hosts[0]!.member!;
  const setting = member.state.extensions.stateOf(extension);
  return cluster.finish(ended((done) => member.proposeSetting(setting, { value, by: nobody }, done)));
}

async function startCluster(morePorts: FakeCluster["morePorts"] = () => ({})): Promise<FakeCluster> {
  const cluster = new FakeCluster();
  cluster.morePorts = () => ({ ...morePorts(), extensions });
  return await cluster.found(1);
}

test("the extension kinds of earlier releases are still registered, and snapshots include only data-scoped records", () => {
  for (const kind of ["quota", "replica", "write-bytes"]) assert.ok(extensionKinds.includes(kind), kind);
  assert.deepEqual(
    snapshotPrefixesOf(extensions).filter((prefix) => /^(quota|replica|shared|own)/.test(prefix)),
    ["quota/", "shared/"],
  );
});

test("two extensions cannot have the same entry kind or overlapping key prefixes", () => {
  const base: Extension = { kinds: ["a"], keyPrefix: "a/", scope: "data", open: () => ({ apply() {}, reload() {} }) };
  const open = (other: Partial<Extension>) => () => new Extensions([base, { ...base, ...other }], {} as CoreState);
  assert.throws(open({ keyPrefix: "b/" }), /one extension/);
  assert.throws(open({ kinds: ["b"], keyPrefix: "a/b/" }), /records of its own/);
});

test("a replicated setting survives a restart, and an invalid value changes nothing", async () => {
  const cluster = await startCluster();
  const host = cluster.hosts[0]!;
  assert.deepEqual(valuesOf(host.member!), [undefined, undefined]);
  await set(cluster, shared, "a");
  await set(cluster, own, "b");
  await assert.rejects(set(cluster, own, ""), { code: "invalidLimit" });
  await cluster.finish(host.member!.stop());
  assert.deepEqual(valuesOf(await cluster.run(host)), ["a", "b"]);
});

test("a replicated setting is refused while a member cannot apply entries of its kind", async () => {
  const cluster = new FakeCluster();
  cluster.morePorts = () => ({ extensions });
  await cluster.found(3);
  await assert.rejects(set(cluster, own, "a"), /cannot apply own entries/);
});

test("a restored cluster and a replica inherit data-scoped settings, but not cluster-scoped ones", async () => {
  const archive = new MemoryArchive();
  archive.extensions = extensions;
  const schedule = { intervalMs: 100, snapshotIntervalMs: 1_000, retentionMs: 1e9 };
  const primary = await startCluster(() => ({ backup: { ...schedule, store: archive.connect() } }));
  const source = primary.hosts[0]!.member!;
  const change = async (value: string) => {
    for (const extension of [shared, own]) await set(primary, extension, value);
    await primary.until(() => source.backupStatus()!.newestRestorable?.index === source.appliedIndex);
  };
  await change("in a checkpoint");
  const { appliedIndex } = source;
  await primary.until(() => source.backupStatus()!.lastSnapshot!.index >= appliedIndex);

  const replay = await archive.restore();
  detachFromCluster(replay, await locateTarget(archive.connect(), {}));
  replay.state.extensions.reload();
  assert.deepEqual(valuesOf(replay), ["in a checkpoint", undefined]);
  replay.close();

  const gate = { isOpen: false };
  const open = async () => (gate.isOpen ? archive.connect() : Promise.reject(new Error("not yet")));
  const replica = await startCluster(() => ({ replicaSource: { open, timeline: undefined } }));
  const follower = replica.hosts[0]!.member!;
  await replica.until(() => follower.extensions.replica.record !== undefined);
  await set(replica, own, "of the replica");
  await assert.rejects(set(replica, shared, "x"), /read-only replica/);
  gate.isOpen = true;
  await replica.until(() => valuesOf(follower)[0] === "in a checkpoint");
  await change("in a segment");
  await replica.until(() => valuesOf(follower)[0] === "in a segment");
  assert.deepEqual(valuesOf(follower), ["in a segment", "of the replica"]);
});
