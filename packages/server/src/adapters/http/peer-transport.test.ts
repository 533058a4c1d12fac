import assert from "node:assert/strict";
import { after, test } from "node:test";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { MessageEncoder, PeerTransport } from "../../peer/index.ts";
import { type LinkHeaders, type LinkResponse, type OpenedStream, silentLogger } from "../../ports/index.ts";
import {
  type NetworkUnderTest,
  peerNetworkContract,
  RecordedMetrics,
  type RecordedPeer,
  recordingReceiver,
} from "../../ports/testing/index.ts";
import { NodeClock } from "../os/node-clock.ts";
import { HttpPeerConnector } from "./http-peer-connector.ts";
import { PeerListener } from "./peer-listener.ts";

const clock = new NodeClock();
const closing: (() => Promise<void>)[] = [];
after(() => Promise.all(closing.map((close) => close())));

interface End extends RecordedPeer {
  readonly url: string;
  readonly listener: PeerListener;
  readonly metrics: RecordedMetrics;
  /** Returns the number of incoming streams that this end has opened. */
  openedStreams(): number;
}

/** An HttpPeerConnector that counts the streams that it has opened. */
class CountingConnector extends HttpPeerConnector {
  opened = 0;

  override openStream(...[url, request, events]: Parameters<HttpPeerConnector["openStream"]>): OpenedStream {
    const onOpen = (headers: LinkHeaders) => {
      this.opened++;
      events.onOpen(headers);
    };
    const { onData, onEnd } = events;
    return super.openStream(url, request, { onOpen, onData, onEnd });
  }
}

async function openEnd(memberId: bigint, clusterId = 0xcn): Promise<End> {
  const where = { host: "127.0.0.1", port: 0 };
  const listener = await PeerListener.open({ where, tls: undefined, clock, log: silentLogger });
  const url = `http://${listener.address}`;
  const connector = new CountingConnector({ tls: undefined, connectTimeoutMs: 5_000 });
  const self = { memberId, clusterId, version: "3.7.1", advertisePeerUrls: [url] };
  const metrics = new RecordedMetrics();
  const network = new PeerTransport({ self, connector, clock, log: silentLogger, metrics });
  listener.serve(network.endpoint);
  closing.push(async () => {
    await network.close();
    await listener.close();
  });
  return {
    url,
    listener,
    metrics,
    network,
    openedStreams: () => connector.opened,
    messages: [],
    snapshots: [],
    sent: [],
  };
}

async function until(condition: () => boolean): Promise<void> {
  const deadline = performance.now() + 10_000;
  while (!condition()) {
    assert.ok(performance.now() < deadline, "the condition never held");
    await new Promise((resolve) => setImmediate(resolve));
  }
}

async function open(): Promise<NetworkUnderTest & { readonly one: End; readonly two: End }> {
  const [one, two] = await Promise.all([openEnd(1n), openEnd(2n)]);
  one.network.addPeer(2n, [two.url]);
  two.network.addPeer(1n, [one.url]);
  one.network.start(recordingReceiver(one));
  two.network.start(recordingReceiver(two));
  // Wait for the streams, because messages sent by POST could arrive in any order.
  await until(() => one.openedStreams() === 2 && two.openedStreams() === 2);
  return { one, two, until, close: async () => {} };
}

for (const { name, run } of peerNetworkContract) {
  test(`peer transport: ${name}`, async () => run(await open(), assert));
}

const baseHeaders = {
  "X-Server-From": "1",
  "X-Server-Version": "3.7.1",
  "X-Min-Cluster-Version": "3.0.0",
  "X-Etcd-Cluster-ID": "c",
};

const refused: readonly {
  readonly what: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly status: number;
  readonly text: string;
}[] = [
  {
    what: "another cluster",
    path: "/raft/stream/message/1",
    headers: { "X-Etcd-Cluster-ID": "d" },
    status: 412,
    text: "cluster ID mismatch",
  },
  {
    what: "a release too old",
    path: "/raft/stream/message/1",
    headers: { "X-Server-Version": "2.3.0" },
    status: 412,
    text: "incompatible version",
  },
  {
    what: "a release too new",
    path: "/raft/stream/message/1",
    headers: { "X-Min-Cluster-Version": "4.0.0" },
    status: 412,
    text: "incompatible version",
  },
  { what: "an unknown kind", path: "/raft/stream/other/1", headers: {}, status: 404, text: "invalid path" },
  { what: "no id", path: "/raft/stream/message/xyz", headers: {}, status: 404, text: "invalid from" },
  {
    what: "an unknown member",
    path: "/raft/stream/message/77",
    headers: {},
    status: 404,
    text: "error sender not found",
  },
  {
    what: "another addressee",
    path: "/raft/stream/message/1",
    headers: { "X-Raft-To": "9" },
    status: 412,
    text: "to field mismatch",
  },
];

test("an invalid request for a Raft stream is rejected with the same HTTP status and text as in Go etcd", async () => {
  const { two } = await open();
  const connector = new HttpPeerConnector({ tls: undefined, connectTimeoutMs: 5_000 });
  closing.push(async () => connector.close());
  for (const { what, path, headers, status, text } of refused) {
    const response = await new Promise<LinkResponse | undefined>((resolve) => {
      const request = { path, headers: { ...baseHeaders, "X-Raft-To": "2", ...headers }, silenceMs: 5_000 };
      connector.openStream(two.url, request, { onOpen() {}, onData() {}, onEnd: ({ refusal }) => resolve(refusal) });
    });
    assert.deepEqual([response?.status, new TextDecoder().decode(response?.body)], [status, `${text}\n`], what);
  }
});

test("Raft messages that are POSTed to /raft are rejected if they are for another member, are malformed, or are a MsgSnap", async () => {
  const { two } = await open();
  const connector = new HttpPeerConnector({ tls: undefined, connectTimeoutMs: 5_000 });
  closing.push(async () => connector.close());
  const post = (body: Uint8Array) =>
    connector.request(two.url, { method: "POST", path: "/raft", headers: baseHeaders, body, timeoutMs: 5_000 });
  const failures = () => two.metrics.value("etcd_network_peer_received_failures_total", { From: "1" });
  assert.equal(failures(), 0);
  assert.equal((await post(Uint8Array.of(255, 255))).status, 400);
  assert.equal(failures(), 1);
  const { raftpb } = await import("@etcd-ts/proto");
  const encoded = (message: Message) => raftpb.Message.encode(message);
  assert.equal((await post(encoded({ ...newMessage(MessageType.appResp, 5n), from: 1n }))).status, 403);
  assert.equal((await post(encoded({ ...newMessage(MessageType.snap, 2n), from: 1n }))).status, 400);
  assert.equal((await post(encoded({ ...newMessage(MessageType.appResp, 2n), from: 1n }))).status, 204);
});

test("a peer counts as down once its connections have closed and its address refuses new ones", async () => {
  const [one, two] = await Promise.all([openEnd(1n), openEnd(2n)]);
  const gone: bigint[] = [];
  one.network.addPeer(2n, [two.url]);
  two.network.addPeer(1n, [one.url]);
  one.network.start({ ...recordingReceiver(one), onGone: (id) => void gone.push(id) });
  two.network.start(recordingReceiver(two));
  await until(() => one.openedStreams() === 2 && two.openedStreams() === 2);
  assert.deepEqual(gone, []);
  await two.network.close();
  await two.listener.close();
  await until(() => gone.length > 0);
  assert.equal(gone[0], 2n);
});

test("a Go etcd member is identified by its response to a probe, and is sent snapshots without X-Etcd-Snapshot-Format", async () => {
  const [a, b] = await Promise.all([openEnd(1n), openEnd(2n)]);
  const taken: (string | undefined)[] = [];
  // A Go member responds to probes without the etcd-ts header, and accepts every message.
  b.listener.serve({
    onStream: () => ({ refusal: { status: 404, headers: {}, body: new Uint8Array(0) } }),
    onRequest: async () => ({ status: 200, headers: {}, body: new TextEncoder().encode('{"OK":true}') }),
    onUpload: async ({ path, headers }, body) => {
      for await (const _ of body);
      taken.push(path, headers["x-etcd-snapshot-format"]);
      return { status: 204, headers: {}, body: new Uint8Array(0) };
    },
  });
  const outcomes: boolean[] = [];
  a.network.addPeer(2n, [b.url]);
  a.network.start({ ...recordingReceiver(a), onSnapshotSent: (_id, ok) => void outcomes.push(ok) });
  assert.equal(await a.network.takesPairs(2n), false);
  a.network.sendSnapshot(announcing("the v2 tree"), (async function* () {})());
  await until(() => outcomes.length > 0);
  assert.deepEqual([outcomes, taken], [[true], ["/raft/snapshot", undefined]]);
});

test("a snapshot is accepted only without X-Etcd-Snapshot-Format (as Go etcd sends it), or in the format store-pairs-1 with no v2 tree", async () => {
  const { one, two } = await open();
  assert.equal(await one.network.takesPairs(2n), true);
  const connector = new HttpPeerConnector({ tls: undefined, connectTimeoutMs: 5_000 });
  closing.push(async () => connector.close());
  const form = { "X-Etcd-Snapshot-Format": "store-pairs-1" };
  const cases = [
    { data: "", headers: form, status: 204 },
    { data: "the v2 tree", headers: {}, status: 204 },
    { data: "", headers: {}, status: 204 },
    { data: "", headers: { "X-Etcd-Snapshot-Format": "store-pairs-9" }, status: 400 },
    { data: "the v2 tree", headers: form, status: 400 },
  ];
  for (const { data, headers, status } of cases) {
    const frames: Uint8Array[] = [];
    new MessageEncoder().encode(announcing(data), frames);
    const body = (async function* () {
      yield* frames;
      yield new TextEncoder().encode("content");
    })();
    const request = { method: "POST", path: "/raft/snapshot", headers: { ...baseHeaders, ...headers }, body } as const;
    const response = await connector.request(two.url, { ...request, timeoutMs: 5_000 });
    assert.equal(response.status, status, `${data} ${JSON.stringify(headers)}`);
  }
  assert.equal(two.snapshots.length, 3);
});

/** Returns the Raft message that precedes a snapshot's content. */
function announcing(tree: string): Message {
  const confState = { voters: [1n, 2n], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: new TextEncoder().encode(tree), metadata: { index: 7, term: 1, confState } };
  return { ...newMessage(MessageType.snap, 2n), from: 1n, snapshot };
}
