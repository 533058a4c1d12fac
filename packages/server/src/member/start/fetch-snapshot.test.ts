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

test("the member keeps at most 64 peers, whether it hears them or a peer lists them", async () => {
  const ids = Array.from({ length: 70 }, (_, at) => BigInt(at + 2));

  for (const heard of [ids, [2n]]) {
    const asked = new Set<bigint>();
    const list = encodeMembers(ids.map((id) => memberOf(id)));
    const request = async (id: bigint) => asked.add(id) && responseOf(200, asked.size === 1 ? list : "");
    const { receiver, pass } = fixture({ request });

    receiver.onMessages(heard.map((from) => ({ ...newMessage(MessageType.heartbeat, 1n), from })));
    await pass(40_000);

    assert.deepEqual([...asked], ids.slice(0, 64));
  }
});

test("a peer whose member list is malformed is still asked, but the sender of a refused snapshot is not", async () => {
  const asked: string[] = [];
  const request = async (id: bigint, { path }: PeerRequest) => asked.push(`${id} ${path}`) && responseOf(404, "");
  const { receiver, added, offer, pass, hear } = fixture({ request });

  hear();
  await assert.rejects(offer(9));
  await assert.rejects(receiver.onSnapshot(newMessage(MessageType.snap, 1n), noContent()), /from a database file/);
  await pass(1000);

  assert.deepEqual([added, asked], [[], Array(2).fill(["2 /members", "2 /raft/rebuild/1"]).flat()]);
});

test("a snapshot that arrives while the member list is requested ends the wait without a request or a warning", async () => {
  const paths: string[] = [];
  const request = async (_id: bigint, { path }: PeerRequest) => {
    paths.push(path);
    await offer(10);
    return responseOf(404, "");
  };
  const { fetched, log, offer, pass, hear } = fixture({ request });
  await pass(9500);

  hear();
  await Promise.all([fetched, pass(1000)]);

  assert.deepEqual([paths, log.take(/^warn/)], [["/members"], []]);
});

test("the returned network needs no optional method of the network or the receiver, and reports a removal", async (t) => {
  const { fetched, receiver, pass } = fixture();
  const snapshot = { data: noBytes, metadata: { index: 10, term: 1, confState: emptyConfState() } };
  await receiver.onSnapshot({ ...newMessage(MessageType.snap, 1n), snapshot }, noContent());
  const [{ network }] = await Promise.all([fetched, pass(500)]);
  const onRemoved = t.mock.fn();

  network.start({ onRemoved } as unknown as PeerReceiver);
  receiver.onUnsupported?.(2n);
  receiver.onRemoved();

  assert.deepEqual([network.roundTripMs?.(2n), onRemoved.mock.callCount()], [undefined, 1]);
});

test("the member also warns while its peers refuse to send a snapshot", async () => {
  const { log, pass, hear } = fixture({ request: async () => responseOf(404, "") });

  hear();
  await pass(10_000);

  assert.equal(log.take(/^warn: waiting for a snapshot/).length, 1);
});
