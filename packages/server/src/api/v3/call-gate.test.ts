import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest, RangeRequest, RequestOp, services, TxnRequest } from "@etcd-ts/proto";
import { Metadata, type StreamCall, type UnaryCall } from "@etcd-ts/wire";
import { Admission, ApplyMonitor } from "../../member/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { CallGate } from "./call-gate.ts";

const { KV, Watch, Lease, Maintenance, Cluster } = services;
const noBytes: Uint8Array = new Uint8Array(0);
const client = { user: "", commonName: "", address: "10.0.0.1" };
const required = Metadata.of([["hasleader", "true"]]);

function fixture() {
  const unary = new Map<string, (call: UnaryCall) => void>();
  const streams = new Map<string, (call: StreamCall) => void>();
  const missing: (() => void)[] = [];
  const onMissing = (run: () => void) => {
    missing.push(run);
    return () => {};
  };
  const leaders = { onMissing, isMissing: false, awaitLeader: (_resume: () => void): boolean => false };
  const member = {
    isLearner: false,
    leaderId: 1n,
    applyMonitor: new ApplyMonitor(silentLogger, 1),
    admission: new Admission(),
    auth: { store: { user: () => undefined } },
    linearizableRead() {},
    cluster: { leaders },
  };
  const callers = {
    isEnabled: false,
    clientOf: () => client,
    learn: () => undefined,
    mustHaveName() {},
    mustBeKnown() {},
    mustBeRoot() {},
  };
  const gate = new CallGate(
    { unary: (path, handler) => void unary.set(path, handler), stream: (path, run) => void streams.set(path, run) },
    { member, callers, log: silentLogger },
  );
  /** Makes a unary call, and returns "handled" if it reached its handler, or else the error message. */
  const ask = (path: string, { metadata = Metadata.empty, message = noBytes } = {}) => {
    const seen: string[] = [];
    gate.unary(path, () => void seen.push("handled"));
    const fail = (status: { message: string }) => void seen.push(status.message);
    unary.get(path)!({ path, metadata, message, fail, peer: {} } as unknown as UnaryCall);
    return seen.join();
  };
  /** Opens a stream, and returns its recorded events and functions that cancel or end it. */
  const open = (path: string, metadata = Metadata.empty) => {
    const seen: string[] = [];
    const opened = { seen, cancel: () => {}, end: () => {} };
    gate.stream(path, (call) => {
      seen.push("handled");
      call.onCancel(() => void seen.push("cancelled"));
      opened.end = () => call.end();
    });
    const call = {
      path,
      metadata,
      onCancel: (run: () => void) => {
        opened.cancel = run;
      },
      end: (status?: { message: string }) => void seen.push(status?.message ?? "ended"),
    };
    streams.get(path)!(call as unknown as StreamCall);
    return opened;
  };
  return { member, gate, ask, open, missing };
}

const rangeOf = (serializable: boolean) =>
  RangeRequest.encode(RangeRequest.create({ key: Uint8Array.of(1), serializable }));

test("a learner serves serializable ranges, Status and Snapshot, and rejects other calls such as linearizable ranges, Put and Watch", () => {
  const { member, ask, open } = fixture();
  member.isLearner = true;
  const refused = "etcdserver: rpc not supported for learner";
  assert.equal(ask(KV.Range.path, { message: rangeOf(true) }), "handled");
  assert.equal(ask(Maintenance.Status.path), "handled");
  assert.deepEqual(open(Maintenance.Snapshot.path).seen, ["handled"]);
  assert.equal(ask(KV.Range.path, { message: rangeOf(false) }), refused);
  for (const { path } of [KV.Put, KV.Txn, Cluster.MemberList, Maintenance.Defragment, Maintenance.HashKV])
    assert.equal(ask(path), refused, path);
  assert.deepEqual(open(Watch.Watch.path).seen, [refused]);
});

test("without a leader, only calls with hasleader=true are rejected: unary ones at once, and streams once the leader is missing", () => {
  const { member, ask, open } = fixture();
  member.leaderId = 0n;
  assert.equal(ask(KV.Range.path, { metadata: required }), "etcdserver: no leader");
  assert.equal(ask(Maintenance.Status.path, { metadata: required }), "etcdserver: no leader");
  assert.equal(ask(KV.Range.path, { metadata: Metadata.of([["hasleader", "yes"]]) }), "handled");
  assert.equal(ask(KV.Range.path), "handled");
  assert.deepEqual(open(Watch.Watch.path, required).seen, ["handled"], "a successor may be on its way");
  member.cluster.leaders.isMissing = true;
  assert.deepEqual(open(Watch.Watch.path, required).seen, ["etcdserver: no leader"]);
  assert.deepEqual(open(Watch.Watch.path).seen, ["handled"]);
});

test("a call that requires a leader waits for the election in progress", () => {
  const { member, ask } = fixture();
  const askWhileElecting = (winner: bigint) => {
    member.leaderId = 0n;
    member.cluster.leaders.awaitLeader = (resume) => {
      member.leaderId = winner;
      resume();
      return true;
    };
    return ask(KV.Put.path, { metadata: required });
  };

  assert.equal(askWhileElecting(2n), "handled");
  assert.equal(askWhileElecting(0n), "etcdserver: no leader");
});

test("when the leader is lost, streams with hasleader=true metadata end, and other streams continue", () => {
  const { open, missing, gate } = fixture();
  const needing = open(Watch.Watch.path, required);
  const patient = open(Watch.Watch.path);
  for (const run of missing) run();
  assert.deepEqual(needing.seen, ["handled", "etcdserver: no leader", "cancelled"]);
  assert.deepEqual(patient.seen, ["handled"]);
  assert.equal(gate.trackedCount, 1);
});

test("a stream is no longer tracked after either side ends it", () => {
  const { open, missing, gate } = fixture();
  const cancelled = open(Watch.Watch.path, required);
  const ended = open(Watch.Watch.path, required);
  assert.equal(gate.trackedCount, 2);
  cancelled.cancel();
  ended.end();
  assert.equal(gate.trackedCount, 0);
  for (const run of missing) run();
  assert.deepEqual(cancelled.seen, ["handled", "cancelled"]);
  assert.deepEqual(ended.seen, ["handled", "ended"]);
});

test("endStreams() ends Watch and LeaseKeepAlive streams, and lets Snapshot and RangeStream finish", () => {
  const { open, gate } = fixture();
  const lasting = [Watch.Watch, Lease.LeaseKeepAlive].map(({ path }) => open(path));
  const finite = [Maintenance.Snapshot, KV.RangeStream].map(({ path }) => open(path));
  gate.endStreams();
  for (const { seen } of lasting) assert.deepEqual(seen, ["handled", "etcdserver: server stopped", "cancelled"]);
  for (const { seen } of finite) assert.deepEqual(seen, ["handled"]);
});

test("a call that fails an admission check does not reach its handler, and is reported to the admission observers", () => {
  const { member, ask, open } = fixture();
  const seen: string[] = [];
  member.admission.addCheck(({ kind }) => (kind === "read" ? undefined : { code: 8, message: `no ${kind}` }));
  member.admission.addObserver((request, { code }) => void seen.push(`${request.client.address} ${code}`));
  const txn = (...ops: Partial<RequestOp>[]) => ({
    message: TxnRequest.encode(TxnRequest.create({ success: ops.map((op) => RequestOp.create(op)) })),
  });
  const read = { requestRange: RangeRequest.create() };
  const write = { requestPut: PutRequest.create() };
  assert.equal(ask(KV.Txn.path, txn(read)), "handled");
  assert.equal(ask(KV.Txn.path, txn(write)), "no write");
  assert.equal(ask(KV.Txn.path, txn(read, write)), "no write");
  assert.deepEqual(open(Lease.LeaseKeepAlive.path).seen, ["no keepAlive"]);
  assert.deepEqual(seen, ["10.0.0.1 8", "10.0.0.1 8", "10.0.0.1 8"]);
});

test("a member that cannot apply entries ends its watches and rejects new ones, until it applies entries again", () => {
  const { member, open } = fixture();
  const watch = open(Watch.Watch.path, required);
  member.applyMonitor.tick(0, 1);
  assert.match(watch.seen.join(), /cannot apply/);
  assert.match(open(Watch.Watch.path, required).seen.join(), /cannot apply/);
  member.applyMonitor.tick(1, 0);
  assert.deepEqual(open(Watch.Watch.path, required).seen, ["handled"]);
});
