import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata, silentObserver } from "@etcd-ts/wire";
import { type ClientConnection, ClientTraffic } from "./client-traffic.ts";

const hourMs = 3_600_000;

function trafficAt(wallMs: number) {
  const traffic = new ClientTraffic({ wallMs: () => wallMs });
  const observer = traffic.around(silentObserver);

  /** Adds a connection that has completed one call. `answerBytes` is undefined for a stream. */
  const connect = (more: Partial<ClientConnection> & { userAgent?: string; answerBytes?: number | undefined } = {}) => {
    const { userAgent, answerBytes, ...fields } = { userAgent: "grpc-go/1.71.1", answerBytes: 0, ...more };
    const peer = { address: "10.0.0.1:1", tls: undefined };
    const connection = { peer, thread: undefined, expiresMs: undefined, tls: undefined, goAway() {}, ...fields };
    traffic.add(connection);

    const metadata = Metadata.of([["user-agent", userAgent]]);
    const message = answerBytes === undefined ? undefined : new Uint8Array(1);
    observer.onCallHandled("/t.T/M", 0, { peer, metadata, message, startedMs: 0, answerBytes: answerBytes ?? 0 });
    return connection;
  };
  return { traffic, observer, connect };
}

test("takeSample() returns the traffic since the previous sample, and ranks connections by the size of their unary responses", () => {
  const { traffic, observer, connect } = trafficAt(0);
  const light = connect({ answerBytes: 10 });
  const heavy = connect({ answerBytes: 1e6 });
  connect({ answerBytes: undefined });
  observer.onMessageSent("/t.T/M");
  observer.onTraffic(3, 4);

  assert.deepEqual(traffic.takeSample(), { messageCount: 1, sizeBytes: 7, busiest: [heavy, light] });
  assert.deepEqual(traffic.takeSample(), { messageCount: 0, sizeBytes: 0, busiest: [] });
});

test("only connections from grpc-go 1.23 or later can be moved to another thread", () => {
  const { traffic, connect } = trafficAt(0);
  const agents = ["grpc-go/1.23.0", "kube grpc-go/1.100.2", "grpc-go/1.7.5", "grpc-java-netty/1.60.0", "curl/8", ""];

  const verdicts = agents.map((userAgent) => traffic.canMove(connect({ userAgent })));
  assert.deepEqual(verdicts, [true, true, false, false, false, false]);
});

test("a client is not moved if a certificate is about to expire, or the listener's TLS files have changed", () => {
  const { traffic, connect } = trafficAt(10 * hourMs);
  let context = {};
  const tls = { current: () => context };
  const connections = [11 * hourMs, 10.1 * hourMs, 9 * hourMs].map((expiresMs) => connect({ tls, expiresMs }));
  const verdicts = () => connections.map((connection) => traffic.canMove(connection));

  assert.deepEqual(verdicts(), [true, false, false]);
  context = {};
  assert.deepEqual(verdicts(), [false, false, false]);
});

test("canMove() is false for a connection that was already moved or closed", () => {
  const { traffic, connect } = trafficAt(0);
  const moved = connect();
  const closed = connect();

  traffic.move(moved);
  traffic.remove(closed.peer);
  assert.deepEqual([traffic.canMove(moved), traffic.canMove(closed)], [false, false]);
});
