import assert from "node:assert/strict";
import { test } from "node:test";
import { Request, wrapInternalRequest } from "@etcd-ts/proto";
import { type Entry, EntryType, type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { joined } from "../lib/bytes.ts";
import {
  type LinkHeaders,
  type LogFields,
  type PeerConnector,
  pooledIdleMs,
  type StreamEvents,
  silentLogger,
} from "../ports/index.ts";
import { FakeClock, RecordedMetrics, recordingReceiver } from "../ports/testing/index.ts";
import { entriesForRelease } from "../state/apply/index.ts";
import { fromHex, recordedEntries, toHex } from "../state/apply/testing/index.ts";
import { AppendDecoder } from "./append-codec.ts";
import { incompatibility, requestHeaders } from "./peer-headers.ts";
import { PeerTransport } from "./peer-transport.ts";

const nobody: PeerConnector = {
  openStream: () => ({ close() {} }),
  request: () => Promise.reject(new Error("nobody answers")),
  close() {},
};

/**
 * Returns the transport of member 1. `connect` opens a stream from peer 2, with headers that identify the peer's
 * release.
 */
function fixture(connector = nobody) {
  const clock = new FakeClock();
  const self = { memberId: 1n, clusterId: 0xcn, version: "3.7.1", advertisePeerUrls: ["http://m1:2380"] };
  const parts = { self, connector, clock, log: silentLogger, metrics: new RecordedMetrics() };
  const network = new PeerTransport(parts);
  const lost: bigint[] = [];
  const receiver = recordingReceiver({ messages: [], snapshots: [], sent: [] });
  network.addPeer(2n, ["http://m2:2380"]);
  network.start({ ...receiver, onUnreachable: (id) => void lost.push(id) });
  const connect = (release: LinkHeaders) => {
    const headers = { "x-etcd-cluster-id": "c", "x-raft-to": "1", "x-server-from": "2", ...release };
    const request = { method: "GET", path: "/raft/stream/msgapp/2", headers, remoteAddress: "m2" };
    const response = network.endpoint.onStream(request);
    assert.ok("attach" in response);
    const decoder = new AppendDecoder({ local: 2n, remote: 1n });
    const read: Message[] = [];
    const disconnect = response.attach({
      write: (pieces) => decoder.push(joined(pieces), read),
      queuedBytes: 0,
      close() {},
    });
    return { read, disconnect };
  };
  const send = (...entries: Entry[]) => {
    network.send({ ...newMessage(MessageType.app, 2n), from: 1n, term: 1, entries });
    network.flush();
    clock.runTurn();
  };
  return { network, clock, lost, connect, send, metrics: parts.metrics };
}

const entry = (digits: string): Entry => ({ term: 1, index: 1, type: EntryType.normal, data: fromHex(digits) });
const old = recordedEntries["3.4.23"];
const young = recordedEntries["3.7.1"];
const dataIn = (messages: readonly Message[]) =>
  messages.flatMap(({ entries }) => entries.map(({ data }) => toHex(data)));

test("cluster version entries are converted to the formats of Go etcd 3.4 and 3.7, and sent unchanged to etcd-ts", () => {
  const { network, connect, send } = fixture();
  const seen: Record<string, string> = {};
  for (const [name, headers] of [
    ["etcd 3.4", { "x-server-version": "3.4.37" }],
    ["etcd 3.7", { "x-server-version": "3.7.4" }],
    ["ours", { "x-server-version": "3.4.45", "x-server-release": "3.7.1", "x-server-extensions": "recovery" }],
  ] as const) {
    const { read } = connect(headers);
    send(entry(old.v2Version));
    send(entry(young.clusterVersionSet));
    seen[name] = dataIn(read)
      .map((digits) => (digits.startsWith("a206") ? "request of v3" : "request of v2"))
      .join();
  }
  assert.deepEqual(seen, {
    "etcd 3.4": "request of v2,request of v2",
    "etcd 3.7": "request of v3,request of v3",
    ours: "request of v2,request of v3",
  });
  assert.deepEqual(network.releaseOf(2n), { version: "3.7.1", isOurs: true, extensions: ["recovery"] });
});

/**
 * Returns a fixture whose peer must be identified by a probe. Each call of `respond` completes the oldest pending
 * probe.
 */
function probedFixture() {
  const probes: ((isOurs: boolean) => void)[] = [];
  const request: PeerConnector["request"] = () =>
    new Promise((resolve) =>
      probes.push((isOurs) => {
        const headers = isOurs ? { "x-etcd-snapshot-format": "store-pairs-1" } : {};
        resolve({ status: 200, headers, body: new Uint8Array(0) });
      }),
    );
  const respond = async (isOurs: boolean) => {
    probes.shift()!(isOurs);
    for (let hop = 0; hop < 10; hop++) await undefined;
  };
  return { ...fixture({ ...nobody, request }), respond };
}

const v2Write = Request.encode(Request.create({ id: 7n, method: "PUT", path: "/1/key", val: "value" }));
const authEnable = wrapInternalRequest({ headerId: 8n, field: "authEnable", raw: new Uint8Array(0) });

for (const version of ["3.7.1", "3.4.23"]) {
  test(`a probe detects a first-release etcd-ts peer that reports ${version}, which is sent no entry that it might skip`, async () => {
    const { network, connect, send, respond } = probedFixture();
    const { read } = connect({ "x-server-version": version });
    for (const data of [v2Write, authEnable]) send(entry(toHex(data)));
    assert.deepEqual([read, network.releaseOf(2n)], [[], undefined], "nothing is assumed before the probe returns");
    await respond(true);
    assert.deepEqual(network.releaseOf(2n), undefined);
    const carried = entriesForRelease([entry(toHex(v2Write))], "3.7.1")![0]!.data;
    for (const data of [v2Write, carried, authEnable]) send(entry(toHex(data)));
    assert.deepEqual(dataIn(read), []);
  });
}

test("a peer of a release before 1.5 is refused, with the reason", () => {
  const self = { memberId: 1n, clusterId: 9n, version: "3.7.1", advertisePeerUrls: [] };
  const headers = Object.fromEntries(
    Object.entries(requestHeaders(self)).map(([name, one]) => [name.toLowerCase(), one]),
  );
  assert.equal(incompatibility(headers, self), undefined);
  assert.match(incompatibility({ ...headers, "x-server-extensions": "quota" }, self)!, /older than 1\.6/);
});

test("a peer is identified again on each stream, and a late probe response from its previous process is ignored", async () => {
  const { network, connect, send, respond } = probedFixture();
  connect({ "x-server-version": "3.7.1" });
  const { read } = connect({ "x-server-version": "3.7.1" });
  await respond(true);
  send(entry(toHex(v2Write)));
  assert.deepEqual(read, []);
  await respond(false);
  assert.deepEqual(network.releaseOf(2n), { version: "3.7.1", isOurs: false });
  for (const data of [v2Write, authEnable]) send(entry(toHex(data)));
  assert.match(dataIn(read)[0]!, /^1a/, "etcd 3.7 would panic at a v2 request that is not carried in a range");
  assert.equal(dataIn(read)[1], toHex(authEnable));
});

test("after a peer disconnects, an entry that could crash some releases is not sent until the peer has reconnected and reported its version", () => {
  const { network, lost, connect, send } = fixture();
  const { disconnect } = connect({ "x-server-version": "3.5.21" });
  disconnect();
  lost.length = 0;
  send(entry(old.v2Version));
  assert.deepEqual(lost, [2n], "the core hears that it did not arrive, and sends it again");
  assert.deepEqual(network.releaseOf(2n), { version: "3.5.21", isOurs: false });
  const { read } = connect({ "x-server-version": "3.6.5" });
  send(entry(old.v2Version));
  assert.match(dataIn(read).join(), /^a206/);
});

test("a peer's clock drift is logged once, and is logged again only if it returns after being corrected", async () => {
  const clock = new FakeClock();
  const theirs = new FakeClock();
  const told: LogFields[] = [];
  const log = {
    ...silentLogger,
    warn: (message: string, fields?: LogFields) => void told.push({ message, ...fields }),
  };
  const body = () => new TextEncoder().encode(`{"OK":true,"Now":"${new Date(theirs.wallMs()).toISOString()}"}\n`);
  const connector = { ...nobody, request: async () => ({ status: 200, headers: {}, body: body() }) };
  const self = { memberId: 1n, clusterId: 0xcn, version: "3.7.1", advertisePeerUrls: ["http://m1:2380"] };
  const network = new PeerTransport({ self, connector, clock, log, metrics: new RecordedMetrics() });
  network.addPeer(2n, ["http://m2:2380"]);
  network.start(recordingReceiver({ messages: [], snapshots: [], sent: [] }));
  const passMinutes = async (count: number) => {
    for (let step = 0; step < 120 * count; step++) {
      for (const one of [theirs, clock]) one.advance(500);
      for (let hop = 0; hop < 10; hop++) await undefined;
    }
  };
  for (const jumpMs of [0, 3_600_000, -3_600_000, 900, -60_900]) {
    theirs.jumpWall(jumpMs);
    await passMinutes(1);
  }
  const drift = (time: string) => ({
    message: "prober found high clock drift",
    "remote-peer-id": "2",
    "clock-drift": time,
    rtt: "0s",
  });
  assert.deepEqual(told, [drift("1h0m0s"), drift("1m0s")]);
  await network.close();
});

test("a peer is probed more often than the idle timeout of pooled connections, so that probes reuse a connection", async () => {
  const probedMs: number[] = [];
  const { clock } = fixture({
    ...nobody,
    request: async () => {
      probedMs.push(clock.nowMs());
      return { status: 200, headers: {}, body: new Uint8Array(0) };
    },
  });

  for (let step = 0; step < 200; step++) {
    clock.advance(100);
    for (let hop = 0; hop < 10; hop++) await undefined;
  }

  const pausesMs = probedMs.slice(1).map((ms, i) => ms - probedMs[i]!);
  assert.ok(pausesMs.length >= 3 && Math.max(...pausesMs) < pooledIdleMs, `pauses of ${pausesMs} ms`);
});

test("an unreachable peer is dialled again immediately when it requests a stream itself", () => {
  const asked: StreamEvents[] = [];
  const connector: PeerConnector = {
    ...nobody,
    openStream: (_url, _request, events) => {
      asked.push(events);
      return { close() {} };
    },
  };
  const { connect } = fixture(connector);
  assert.equal(asked.length, 2);
  for (const { onEnd } of [...asked]) onEnd({ error: new Error("refused"), nobodyListens: true });
  assert.equal(asked.length, 2, "it waits before it tries again");
  connect({ "x-server-version": "3.7.1" });
  assert.equal(asked.length, 4);
  connect({ "x-server-version": "3.7.1" });
  assert.equal(asked.length, 4, "what is under way is not asked for twice");
});

test("the metric shows a peer as inactive while it cannot be dialed, although its own stream is open", () => {
  const dials: StreamEvents[] = [];
  const openStream: PeerConnector["openStream"] = (_url, _request, events) => {
    dials.push(events);
    return { close() {} };
  };
  const { connect, metrics } = fixture({ ...nobody, openStream });
  const active = () => metrics.value("etcd_network_active_peers", { Local: "1", Remote: "2" });
  connect({ "x-server-version": "3.7.4" });
  assert.equal(active(), 1);

  dials[0]!.onEnd({ error: new Error("read timeout") });
  assert.equal(active(), 0);

  dials[1]!.onOpen({});
  assert.equal(active(), 1);
});
