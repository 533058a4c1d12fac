import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyConfState, MessageType, newMessage, noBytes } from "@etcd-ts/raft";
import type { PeerNetwork, PeerReceiver, PeerRequest } from "../../ports/index.ts";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import { encodeMembers } from "../../state/membership/index.ts";
import type { SnapshotInbox } from "../snapshot/snapshot-inbox.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { memberOf, responseOf } from "../testing/scripted-peers.ts";
import { fetchSnapshot } from "./fetch-snapshot.ts";

async function* noContent(): AsyncGenerator<Uint8Array> {}

/**
 * Starts to fetch a snapshot for member 1 that reaches entry 10. Member 2 refuses, member 3 is down, and member 4
 * agrees.
 */
function fixture(methods: object = {}, stored: Promise<void> = Promise.resolve()) {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const asked: bigint[] = [];
  const added: bigint[] = [];
  let receiver!: PeerReceiver;

  const request = async (id: bigint, { method, path }: PeerRequest) => {
    if (id === 3n) throw new Error("down");
    if (`${method} ${path}` === "GET /members")
      return responseOf(200, encodeMembers([1n, 2n, 3n, 4n].map((one) => memberOf(one))));
    asked.push(id);
    return responseOf(id === 4n ? 202 : 404, "");
  };
  const start = (first: PeerReceiver) => {
    receiver = first;
  };
  const network = { request, addPeer: (id: bigint) => added.push(id), ...methods, start } as unknown as PeerNetwork;
  const inbox = { receive: () => stored } as unknown as SnapshotInbox;
  const fetched = fetchSnapshot({ memberId: 1n, clock, log, network, inbox, neededIndex: 10 });

  const offer = (index: number, { data = noBytes, isDatabase = false } = {}) => {
    const snapshot = { data, metadata: { index, term: 1, confState: emptyConfState() } };
    return receiver.onSnapshot({ ...newMessage(MessageType.snap, 1n), from: 4n, snapshot }, noContent(), {
      isDatabase,
    });
  };
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 500) await drainMicrotasks().then(() => clock.advance(500));
    await drainMicrotasks();
  };
  const hear = () => receiver.onMessages([{ ...newMessage(MessageType.heartbeat, 1n), from: 2n }]);
  return { fetched, receiver, log, asked, added, offer, pass, hear };
}

test("the member learns the others from the first peer that it hears, and asks them in turn until one agrees", async () => {
  const { log, asked, added, pass, hear } = fixture();
  hear();
  await pass(2000);
  assert.deepEqual(
    [added, asked],
    [
      [3n, 4n],
      [2n, 4n, 4n],
    ],
  );

  await pass(10_000);
  assert.deepEqual(log.take(), [
    ["info: rebuilding the store from a snapshot of another member", { "needed-index": 10 }],
    ["debug: failed to ask for a snapshot", { "remote-peer-id": "3", error: "Error: down" }],
  ]);
});

test("the member warns every ten seconds while nobody sends a snapshot, and serves no requests meanwhile", async () => {
  const { receiver, log, pass } = fixture();
  const warningsAfter = (ms: number) =>
    pass(ms).then(() => log.take(/^warn: waiting for a snapshot .* "etcdctl member add"$/).length);
  assert.deepEqual(
    [await warningsAfter(9500), await warningsAfter(500), await warningsAfter(9500), await warningsAfter(500)],
    [0, 1, 0, 1],
  );

  const { status, body } = await receiver.onRequest({ method: "GET", path: "/members", body: noBytes });
  assert.deepEqual(
    [status, new TextDecoder().decode(body), receiver.isRemoved(2n)],
    [503, "the member is rebuilding its store\n", false],
  );
});

test("a snapshot that is too old or comes from Go etcd is refused, and its sender is asked last", async () => {
  const { asked, offer, pass, hear } = fixture();
  hear();
  await pass(1500);

  await assert.rejects(offer(9), /the snapshot ends before entry 10/);
  await assert.rejects(offer(10, { data: Uint8Array.of(1) }), /not rebuilt from a database file/);
  await assert.rejects(offer(10, { isDatabase: true }), /not rebuilt from a database file/);
  await pass(500);
  assert.deepEqual(asked, [2n, 4n, 2n]);
});

test("no other snapshot is requested or accepted while one is being received", async () => {
  const { asked, log, offer, pass, hear } = fixture({}, new Promise(() => {}));
  hear();
  void offer(10);
  await assert.rejects(offer(11), /another snapshot is being received/);

  await pass(11_000);
  assert.deepEqual([asked, log.take(/^warn/)], [[], []]);
});

test("a member that was removed stops waiting", async () => {
  const { fetched, receiver, pass } = fixture();
  receiver.onRemoved();
  await Promise.all([assert.rejects(fetched, /permanently removed from the cluster/), pass(500)]);
});

test("after the first snapshot, the returned network passes every call and every event through", async () => {
  const echoes = (names: string[]) => Object.fromEntries(names.map((name) => [name, (id: unknown) => `${name} ${id}`]));
  const calls = [
    "send",
    "takesPairs",
    "sendSnapshot",
    "addPeer",
    "removePeer",
    "request",
    "ask",
    "activeSinceMs",
    "roundTripMs",
    "releaseOf",
  ];
  const events = [
    "onMessages",
    "onSnapshot",
    "onUnreachable",
    "onGone",
    "onUnsupported",
    "onSnapshotSent",
    "onRequest",
    "isRemoved",
  ];
  const call = (target: object, name: string) => (target as Record<string, (id: bigint) => unknown>)[name]!(5n);
  const { fetched, receiver, offer, pass } = fixture(echoes([...calls, "flush", "close"]));
  await offer(10);
  await assert.rejects(offer(11), /another snapshot/);
  await pass(500);

  const { snapshot, network } = await fetched;
  network.start(echoes(events) as unknown as PeerReceiver);
  assert.equal(snapshot.metadata.index, 10);
  for (const name of calls) assert.equal(call(network, name), `${name} 5`);
  for (const name of ["flush", "close"]) assert.equal(call(network, name), `${name} undefined`);
  for (const name of events) assert.equal(call(receiver, name), `${name} 5`);
});
