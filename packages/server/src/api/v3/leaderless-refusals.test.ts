import assert from "node:assert/strict";
import { test } from "node:test";
import { RangeRequest, services, TxnRequest } from "@etcd-ts/proto";
import { type GrpcStatus, Metadata, type UnaryCall } from "@etcd-ts/wire";
import { FakeClock } from "../../ports/testing/index.ts";
import type { V3Methods } from "./call-gate.ts";
import { withLeaderlessRefusals } from "./leaderless-refusals.ts";

const { Auth, KV, Lease, Maintenance } = services;
const goRetry = "there is no connection available";
const goClient = { "user-agent": "grpc-go/1.83.2", "client-api-version": "3.7" };
const grpcJs = { "user-agent": "grpc-node-js/1.14.7" };

interface Request {
  readonly path?: string;
  readonly headers?: Record<string, string>;
  readonly message?: Uint8Array;
  readonly deadlineMs?: number;
}

/** Returns a member that has had no leader for three election timeouts, and a function that calls it. */
function fixture() {
  const clock = new FakeClock();
  const waiting: (() => void)[] = [];
  const leaders = {
    isMissing: true,
    awaitLeaderOrMissing: (resume: () => void): boolean => !leaders.isMissing && waiting.push(resume) > 0,
  };
  const member = { leaderId: 0n, cluster: { leaders } };

  const handlers = new Map<string, (call: UnaryCall) => void>();
  const methods: V3Methods = { unary: (path, handler) => void handlers.set(path, handler), stream() {} };
  const server = withLeaderlessRefusals(methods, { member, clock });

  const send = ({ path = KV.Put.path, headers = goClient, message = Uint8Array.of(1), deadlineMs }: Request = {}) => {
    const call = {
      outcome: "waiting",
      cancelled: false,
      path,
      message,
      deadlineMs,
      metadata: Metadata.of(Object.entries(headers)),
      peer: { address: "10.0.0.1:4000" },
      fail(status: GrpcStatus) {
        call.outcome = status.isUnprocessed ? "REFUSED_STREAM" : status.message;
      },
    };
    server.unary(path, () => {
      call.outcome = "handled";
    });
    handlers.get(path)!(call as unknown as UnaryCall);
    return call;
  };
  return { clock, member, leaders, send, resume: () => waiting.splice(0).forEach((run) => void run()) };
}

test("only calls that need a quorum are refused", () => {
  const { send } = fixture();
  const range = (serializable: boolean) => RangeRequest.encode(RangeRequest.create({ serializable }));

  for (const { path } of [KV.Put, KV.DeleteRange, KV.Compact, Lease.LeaseGrant, Auth.Authenticate, Auth.UserList])
    assert.equal(send({ path }).outcome, goRetry);
  assert.equal(send({ path: KV.Range.path, message: range(false) }).outcome, goRetry);

  assert.equal(send({ path: KV.Range.path, message: range(true) }).outcome, "handled");
  assert.equal(send({ path: KV.Txn.path, message: TxnRequest.encode(TxnRequest.create()) }).outcome, "handled");
  assert.equal(send({ path: Maintenance.Status.path }).outcome, "handled");
});

test("a call of the Go client waits through an election, and is refused only if no leader is elected", () => {
  const { member, leaders, send, resume } = fixture();
  leaders.isMissing = false;

  const served = send();
  const cancelled = send();
  cancelled.cancelled = true;
  member.leaderId = 2n;
  resume();
  assert.deepEqual([served.outcome, cancelled.outcome], ["handled", "waiting"]);

  member.leaderId = 0n;
  const refused = send();
  assert.equal(send({ headers: grpcJs }).outcome, "handled");
  assert.equal(send({ headers: { ...goClient, hasleader: "true" } }).outcome, "handled");
  assert.equal(refused.outcome, "waiting");
  leaders.isMissing = true;
  resume();
  assert.equal(refused.outcome, goRetry);
});

test("a request of the Go client that keeps coming back is accepted, but equal requests with later deadlines are not", () => {
  const { clock, send } = fixture();
  for (let attempt = 0; attempt < 8; attempt++) {
    assert.equal(send({ deadlineMs: 5_000 }).outcome, goRetry);
    clock.advance(25);
  }

  assert.equal(send({ deadlineMs: 5_000 }).outcome, "handled");
  assert.equal(send({ deadlineMs: 5_200 }).outcome, goRetry);
});

test("another library gets REFUSED_STREAM once, and only if it will retry", () => {
  const { clock, send } = fixture();
  assert.equal(send({ headers: grpcJs }).outcome, "REFUSED_STREAM");
  assert.equal(send({ headers: grpcJs }).outcome, "handled");
  clock.advance(1_000);
  assert.equal(send({ headers: { "user-agent": "app grpc-go/1.60.0" } }).outcome, "REFUSED_STREAM");

  assert.equal(send({ headers: grpcJs, message: new Uint8Array(300_000) }).outcome, "handled");
  for (const agent of ["grpc-node-js/1.7.3", "tonic/0.12.3", ""])
    assert.equal(send({ headers: { "user-agent": agent }, message: Uint8Array.of(2) }).outcome, "handled");
});

test("this project's client is refused once, unless its call is pinned or requires a leader", () => {
  const { send } = fixture();
  const headers = { "user-agent": "etcd-ts-client" };
  assert.equal(send({ headers: { ...headers, hasleader: "true" } }).outcome, "handled");
  assert.equal(send({ headers: { ...headers, "etcd-pinned": "true" } }).outcome, "handled");
  assert.equal(send({ headers }).outcome, "REFUSED_STREAM");
  assert.equal(send({ headers }).outcome, "handled");
});
