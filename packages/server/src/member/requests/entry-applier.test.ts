import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError, wrapInternalRequest } from "@etcd-ts/proto";
import {
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  emptyConfState,
  encodeConfChange,
  noBytes,
} from "@etcd-ts/raft";
import type { Slices } from "../../lib/slices.ts";
import { FakeClock, RecordedLog, RecordedMetrics } from "../../ports/testing/index.ts";
import type { StateMachine } from "../../state/apply/index.ts";
import { type AppliedRequest, decodeCommittedChange, UnknownRequestError } from "../../state/apply/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { Lifetime } from "../lifetime.ts";
import { MemberEvents } from "../member-events.ts";
import type { OpenedLog } from "../replicated-log.ts";
import type { MemberState } from "../start/member-state.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { changeEntry, v2Entry, v3Entry } from "../testing/log-entries.ts";
import { readConfState } from "./conf-state-record.ts";
import { EntryApplier, type EntryApplierParts } from "./entry-applier.ts";
import type { ReadRounds } from "./read-rounds.ts";

/** The errors of the requests in the entries at these indexes. */
const errors: Record<number, Error> = { 3: etcdError("compacted"), 4: etcdError("leaseNotFound") };

const beginAtOnce = (entry: Pick<Entry, "index">): AppliedRequest => ({
  id: 1n,
  outcome: { error: errors[entry.index], response: undefined },
  kind: "put",
});

interface ApplierOptions extends Partial<EntryApplierParts> {
  readonly held?: number;
  readonly refuses?: readonly bigint[];
  readonly begin?: StateMachine["begin"];
  readonly replicatedLog?: object;
}

/**
 * Returns an applier whose store has applied up to index `held`, and an array of the node IDs whose membership changes
 * reach the Raft core.
 */
function applier(
  backend: MemoryBackend,
  { held = 0, refuses = [], begin = beginAtOnce, replicatedLog = {}, ...more }: ApplierOptions,
) {
  const nodes: bigint[] = [];
  const applyConfChange = ({ changes }: ConfChangeV2) => {
    nodes.push(...changes.map(({ nodeId }) => nodeId));
    return { ...emptyConfState(), voters: [1n, 2n] };
  };
  const apply: StateMachine["apply"] = (entry) => {
    const { id, raft } = decodeCommittedChange(entry);
    const isRefused = refuses.includes(raft.changes[0]!.nodeId);
    return { id, outcome: { error: isRefused ? etcdError("memberNotFound") : undefined, response: [] }, kind: "" };
  };
  const stored: number[] = [];
  const store = { appliedIndex: held, setApplied: (index: number) => void stored.push(index) };
  const log = new RecordedLog();
  const parts = {
    maxLearners: 1,
    state: {
      machine: { apply, begin, stage: () => {} },
      store,
      backend,
      membership: { members: [] },
      watchHub: { flush: () => {} },
      log,
    } as unknown as MemberState,
    clock: new FakeClock(),
    events: new MemberEvents(),
    lifetime: new Lifetime(),
    warningApplyMs: 100,
    slowApplies: new RecordedMetrics().counter({ name: "slow", help: "" }),
    opened: { applyConfChange, onApplied: () => {}, replicatedLog } as unknown as OpenedLog,
    applyTimes: { observe: () => {} },
    responseTimes: { observe: () => {} },
    pending: { requestOf: () => undefined, settle: () => undefined },
    idHistory: { startAt: () => {}, record: () => {} },
    commitScheduler: { staged: () => {} },
    reads: { release: () => {} } as unknown as ReadRounds,
  };
  return { applier: new EntryApplier({ ...parts, ...more }), nodes, stored, log };
}

function removal(index: number, nodeId: bigint): Entry {
  const data = encodeConfChange({ id: 0n, type: ConfChangeType.removeNode, nodeId, context: noBytes });
  return { index, term: 1, type: EntryType.confChange, data };
}

test("a rejected membership change does not reach the Raft core, even when the log is replayed", () => {
  const backend = new MemoryBackend();
  const entries = [removal(1, 7n), removal(2, 8n), removal(3, 9n)];
  const first = applier(backend, { held: 0, refuses: [7n, 9n] });
  first.applier.apply(entries);
  assert.deepEqual(first.nodes, [0n, 8n, 0n]);
  const replay = applier(backend, { held: 3, refuses: [] });
  replay.applier.apply(entries);
  assert.deepEqual(replay.nodes, [0n, 8n, 0n]);
  assert.deepEqual([first.stored, replay.stored], [[1, 2, 3], []]);
});

test("a stopping member that has applied only part of a batch applies no later batch", async () => {
  const lifetime = new Lifetime();
  const waits = [undefined, Promise.resolve()];
  const stopping = applier(new MemoryBackend(), { held: 0, refuses: [], lifetime, beforeEntry: () => waits.shift() });
  stopping.applier.apply([removal(1, 7n), removal(2, 8n)]);
  lifetime.isStopping = true;
  await stopping.applier.paused;
  stopping.applier.apply([removal(3, 9n)]);
  assert.deepEqual([stopping.nodes, stopping.applier.appliedIndex], [[7n], 1]);
});

function request(index: number): Entry {
  return { type: EntryType.normal, term: 1, index, data: Uint8Array.of(1) };
}

test("requests that the store lacks are applied and timed, and only a compacted revision is an error that counts as a success", () => {
  const clock = new FakeClock();
  clock.advance(1000);
  const observed: unknown[] = [];
  const record = (kind: string) => ({ observe: (...values: unknown[]) => void observed.push([kind, ...values]) });
  const proposedMs = [900];
  const settle = () => {
    clock.advance(100);
    return proposedMs.pop();
  };

  const slowApplies = { inc: () => void observed.push("slow") };
  const times = { clock, slowApplies, applyTimes: record("apply"), responseTimes: record("response") };
  const parts = { held: 1, refuses: [], pending: { requestOf: () => undefined, settle }, ...times };
  applier(new MemoryBackend(), parts).applier.apply([1, 2, 3, 4].map(request));
  assert.deepEqual(observed, [
    ["apply", "put", true, 100],
    ["response", "put", true, 200],
    ["apply", "put", true, 100],
    ["apply", "put", false, 100],
  ]);
});

test("a paused batch announces only its applied entries, and admits neither another batch nor a snapshot", async () => {
  const events = new MemberEvents();
  const announced: unknown[] = [];
  events.entriesApplied.subscribe((entries) => announced.push(entries.map(({ index }) => index)));
  events.emptyEntryApplied.subscribe(() => announced.push("empty"));
  events.membersChanged.subscribe(() => announced.push("members"));
  const work = [undefined, Promise.resolve()];
  const one = applier(new MemoryBackend(), { held: 0, refuses: [], events, beforeEntry: () => work.shift() }).applier;

  one.apply([request(1), { ...request(2), data: noBytes }, request(3)]);
  assert.throws(() => one.apply([request(4)]), /a batch is applied only after the one before it/);
  assert.throws(() => one.startAt(9, emptyConfState()), /no snapshot is installed in the middle of a batch/);
  await one.paused;
  assert.deepEqual(announced, [[1], "empty", [2, 3]]);
});

test("the applied index neither skips an entry nor goes back", () => {
  const one = applier(new MemoryBackend(), { held: 0, refuses: [] }).applier;
  one.startAt(5, emptyConfState());
  assert.throws(() => one.apply([request(7)]), /entries are applied in order/);
  assert.throws(() => one.startAt(4, emptyConfState()), /a snapshot never takes the applied index back/);
});

test("only the removal of the last voter is kept from the Raft core", () => {
  for (const [voters, removed, passed] of [
    [[1n], 1n, 0n],
    [[1n], 2n, 2n],
    [[1n, 2n], 1n, 1n],
  ] as const) {
    const { applier: one, nodes } = applier(new MemoryBackend(), { held: 0, refuses: [] });
    one.startAt(1, { ...emptyConfState(), voters: [...voters] });
    one.apply([removal(2, removed)]);
    assert.deepEqual(nodes, [passed]);
  }
});

test("a request that this release does not know fails the member at that entry, and any other error is thrown", () => {
  const events = new MemberEvents();
  const failures: string[] = [];
  events.failed.subscribe(({ message }) => failures.push(message));
  const begin: StateMachine["begin"] = (entry) => {
    if (entry.index === 1) return beginAtOnce(entry);
    throw entry.index === 2 ? new UnknownRequestError(entry.data) : new Error("bug");
  };

  const one = applier(new MemoryBackend(), { events, begin }).applier;
  one.apply([1, 2, 3].map(request));
  assert.throws(() => applier(new MemoryBackend(), { events, begin }).applier.apply([request(3)]), /bug/);

  assert.equal(one.appliedIndex, 1);
  assert.deepEqual(failures, [
    "entry 2 of the log is no request, which this release cannot apply. Skipping it would make this member diverge " +
      "from the cluster: upgrade this member, or remove it from the cluster",
  ]);
});

test("an entry that takes longer than the warning duration is counted and logged as in etcd", () => {
  const clock = new FakeClock();
  clock.advance(1000);
  const settle = () => void clock.advance(100.5);
  let slowCount = 0;
  const parts = {
    clock,
    pending: { requestOf: () => undefined, settle },
    slowApplies: { inc: () => void slowCount++ },
  };
  const { applier: one, log } = applier(new MemoryBackend(), parts);
  one.apply([{ ...v2Entry("PUT", "/1/a"), index: 1 }, removal(2, 7n)]);

  const fields = { took: "100.500ms", "expected-duration": "100ms", prefix: "" };
  const described = 'header:<ID:1 > v2:<method:"PUT" path:"/1/a" val_size:0 >';
  assert.equal(slowCount, 2);
  assert.deepEqual(log.take(), [
    ["warn: apply request took too long", { ...fields, request: described, "raft-index": 1 }],
    ["warn: apply request took too long", { ...fields, request: "conf_change", "raft-index": 2 }],
  ]);
});

test("a replay records the names of requests without their results, and does not store its configurations", () => {
  const backend = new MemoryBackend();
  const recorded: unknown[] = [];
  const idHistory = {
    startAt() {},
    record: (index: number, _: unknown, result: unknown) => recorded.push([index, result]),
  };
  const data = wrapInternalRequest({ headerId: 1n, field: "put", raw: noBytes, name: new Uint8Array(32) });
  const entries = [request(0), v3Entry("put"), v2Entry("PUT", "/1/a"), { ...request(0), data }, removal(0, 7n)];

  const one = applier(backend, { held: 5, idHistory }).applier;
  one.apply(entries.map((entry, at) => ({ ...entry, index: at + 1 })));
  assert.deepEqual([recorded, readConfState(backend), one.confState.voters], [[[4, undefined]], undefined, [1n, 2n]]);

  one.apply([removal(6, 8n)]);
  assert.deepEqual(readConfState(backend), one.confState);
});

/** Applies the entries 1 to 3 of term 1, of which the second takes two slices. Returns what happens, in order. */
async function appliedInSlices({ term = 1, isStopping = false, resumes = false }): Promise<string[]> {
  const steps: string[] = [];
  function* slices(entry: Pick<Entry, "index">): Slices<AppliedRequest> {
    steps.push("slice");
    yield;
    steps.push("slice");
    return beginAtOnce(entry);
  }
  const resumeBatch = (applyRest: () => void) => {
    steps.push("resume");
    applyRest();
  };
  const reads = { release: (index: number) => steps.push(`reads ${index}`), releaseUrgent: () => steps.push("urgent") };
  const clock = new FakeClock();
  const one = applier(new MemoryBackend(), {
    clock,
    lifetime: Object.assign(new Lifetime(), { isStopping }),
    reads: reads as unknown as ReadRounds,
    begin: (entry) => (entry.index === 2 ? slices(entry) : beginAtOnce(entry)),
    replicatedLog: { leader: { term }, ...(resumes && { resumeBatch }) },
  }).applier;

  one.apply([1, 2, 3].map(request));
  for (let turn = 0; turn < 3; turn++) {
    clock.advance(0);
    await drainMicrotasks();
  }
  assert.equal(one.paused, undefined);
  return steps;
}

test("between the slices of an entry, urgent reads are released only if the entry is of the current term", async () => {
  assert.deepEqual(await appliedInSlices({}), ["urgent", "reads 1", "slice", "urgent", "slice", "reads 3"]);
  assert.deepEqual(await appliedInSlices({ term: 2 }), ["reads 1", "slice", "slice", "reads 3"]);
});

test("a stopping member completes a sliced entry, and the rest of the batch only if its log requires that", async () => {
  assert.deepEqual((await appliedInSlices({ isStopping: true })).slice(-2), ["slice", "reads 2"]);
  assert.deepEqual((await appliedInSlices({ isStopping: true, resumes: true })).slice(-2), ["resume", "reads 3"]);
});

test("an update of the only voter reaches the Raft core, and the log gets the configuration for its snapshots", () => {
  const reported: unknown[] = [];
  const opened = {
    applyConfChange: ({ changes }: ConfChangeV2) => ({ ...emptyConfState(), voters: [changes[0]!.nodeId] }),
    onApplied: (index: number, confState: () => ConfState) => reported.push(index, confState().voters),
  };
  const one = applier(new MemoryBackend(), { opened: opened as unknown as OpenedLog }).applier;
  one.startAt(1, { ...emptyConfState(), voters: [1n] });
  one.apply([
    { ...changeEntry({ type: ConfChangeType.updateNode, nodeId: 1n, context: Buffer.from("{}") }), index: 2 },
  ]);

  assert.deepEqual(reported, [2, [1n]]);
});
