/** Tests complete members with an in-memory witness. The simulation covers partitions and an unreliable witness. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { joined } from "../../lib/bytes.ts";
import { buckets } from "../../ports/index.ts";
import { parseId } from "../../state/membership/index.ts";
import { writeDatabase } from "../../storage/bolt/index.ts";
import { BareCluster, type BareClusterHost } from "../testing/bare-cluster.ts";
import { text } from "../testing/bare-host.ts";
import type { WitnessLink } from "./witness-link.ts";

const setting = { id: 0xabcn, url: "file:///witness" };

/** A cluster whose members share one witness record. */
class Witnessed extends BareCluster {
  payload: Uint8Array = new Uint8Array(0);

  override async run(host: BareClusterHost, state?: "new" | "existing") {
    const member = await super.run(host, state);
    linkOf(host).connect(async (_setting, step) => {
      this.payload = step(this.payload) ?? this.payload;
      return this.payload;
    });
    return member;
  }

  released(): Promise<void> {
    return this.until(() => this.hosts.some((host) => host.member !== undefined && linkOf(host).role === "released"));
  }

  put(host: BareClusterHost): Promise<Error | undefined> {
    const request = PutRequest.encode(PutRequest.create({ key: text("a") }));
    return this.finish(new Promise((resolve) => host.member!.propose("put", request, resolve)));
  }
}

function linkOf({ member }: BareClusterHost): WitnessLink {
  return member!.cluster.witness!;
}

async function start(count: number) {
  const cluster = await new Witnessed({ snapshotCount: 10, snapshotCatchupEntries: 2 }).found(count);
  const leader = cluster.leader!;
  const follower = cluster.hosts.find((host) => host !== leader)!;
  assert.equal(await cluster.finish(linkOf(follower).set(setting)), undefined);
  if (count % 2 === 0) await cluster.released();
  return { cluster, leader, follower };
}

test("with a witness, one of two members accepts writes alone, also after a restart or after catching up from a snapshot", async () => {
  const { cluster, leader, follower } = await start(2);
  await cluster.kill(leader);
  await cluster.until(() => linkOf(follower).role === "holding");
  for (let i = 0; i < 40; i++) assert.equal(await cluster.put(follower), undefined);
  await cluster.kill(follower);
  await cluster.run(follower);
  assert.equal(await cluster.put(follower), undefined);
  await cluster.run(leader);
  await cluster.released();
  await cluster.kill(follower);
  await cluster.until(() => linkOf(leader).role === "holding");
  assert.equal(await cluster.put(leader), undefined);
  assert.equal(leader.member!.store.currentRevision, 43);
});

test("if the follower's disk hangs, the leader holds the witness and commits writes alone", async () => {
  const { cluster, leader, follower } = await start(2);
  follower.isStuck = true;
  assert.equal(await cluster.put(leader), undefined);
  assert.equal(linkOf(leader).role, "holding");
});

test("while one of two members is down, that member can be removed but the witness cannot", async () => {
  const { cluster, leader, follower } = await start(2);
  const { memberId } = follower.member!;
  await cluster.kill(follower);
  await cluster.until(() => linkOf(leader).role === "holding");
  assert.ok((await cluster.finish(linkOf(leader).remove())) instanceof Error);
  assert.equal(await cluster.put(leader), undefined);
  assert.ok(!((await cluster.finish(leader.member!.cluster.changes.remove(memberId))) instanceof Error));
  assert.deepEqual([linkOf(leader).setting?.id, linkOf(leader).epoch], [setting.id, 0]);
});

test("the witness is idle with three voters, and becomes active when one voter is removed", async () => {
  const { cluster, leader, follower } = await start(3);
  assert.equal(linkOf(follower).epoch, 0);
  const { memberId } = follower.member!;
  await cluster.kill(follower);
  await cluster.finish(leader.member!.cluster.changes.remove(memberId));
  await cluster.released();
  assert.ok(linkOf(leader).epoch > 0);
});

test("a removed witness stays removed if it is set again with the same ID or with onlyFirst, also after a restart", async () => {
  const { cluster, leader, follower } = await start(2);
  await cluster.finish(linkOf(leader).remove());
  await cluster.finish(linkOf(leader).set(setting));
  await cluster.finish(linkOf(leader).set({ ...setting, id: 2n }, { onlyFirst: true }));
  await cluster.finish(follower.member!.stop());
  await cluster.run(follower);
  for (const link of [linkOf(leader), linkOf(follower)])
    assert.deepEqual([link.setting, link.wasEverSet, link.role], [undefined, true, "none"]);
});

test("while a witness is set, the backend has a key that makes earlier releases refuse to open it", async () => {
  const { cluster, leader } = await start(2);
  const { backend } = leader.member!.state;
  // Earlier releases reject any key in the `membersRemoved` bucket that is not a member ID.
  const isReadable = () =>
    backend
      .slice(buckets.membersRemoved, { start: new Uint8Array(0), limit: 10 })
      .every(({ key }) => parseId(new TextDecoder().decode(key)) !== undefined);
  assert.ok(!isReadable());
  await cluster.finish(linkOf(leader).remove());
  assert.ok(isReadable());
});

test("a snapshot file in etcd's format contains no witness setting", async () => {
  const { cluster, leader } = await start(2);
  const { backend } = leader.member!.state;
  await cluster.finish(backend.commit());
  const pieces: Uint8Array[] = [];
  const view = backend.view();
  Array.from(
    writeDatabase(
      { view, storageVersion: undefined, extensionPrefixes: [] },
      { write: (bytes) => void pieces.push(bytes.slice()) },
    ),
  );
  view.close();
  const file = new TextDecoder().decode(joined(pieces));
  assert.ok(file.includes("members_removed") && !file.includes("witness"));
});

test("a follower that announces its departure may leave once the leader holds the witness", async () => {
  const { cluster, leader, follower } = await start(2);
  const mayLeave = () => linkOf(leader).announceDeparture(follower.member!.memberId);
  assert.equal(mayLeave(), false);

  await cluster.until(mayLeave);
  assert.equal(linkOf(leader).role, "holding");
});

test("a witness that is set without onlyFirst replaces a removed one", async () => {
  const { cluster, leader } = await start(2);
  await cluster.finish(linkOf(leader).remove());
  await cluster.finish(linkOf(leader).set({ ...setting, id: 2n }));

  assert.equal(linkOf(leader).setting?.id, 2n);
});
