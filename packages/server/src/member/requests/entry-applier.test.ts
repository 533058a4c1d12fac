import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "@etcd-ts/proto";
import {
  ConfChangeType,
  type ConfChangeV2,
  type Entry,
  EntryType,
  emptyConfState,
  encodeConfChange,
  noBytes,
} from "@etcd-ts/raft";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import type { StateMachine } from "../../state/apply/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { Lifetime } from "../lifetime.ts";
import { MemberEvents } from "../member-events.ts";
import type { OpenedLog } from "../replicated-log.ts";
import type { MemberState } from "../start/member-state.ts";
import { EntryApplier, type EntryApplierParts } from "./entry-applier.ts";
import type { ReadRounds } from "./read-rounds.ts";

/** The errors of the requests in the entries at these indexes. */
const errors: Record<number, Error> = { 3: etcdError("compacted"), 4: etcdError("leaseNotFound") };

/**
 * Returns an applier whose store has applied up to index `held`, and an array of the node IDs whose membership changes
 * reach the Raft core.
 */
function applier(
  backend: MemoryBackend,
  { held, refuses, ...more }: { held: number; refuses: readonly bigint[] } & Partial<EntryApplierParts>,
) {
  const nodes: bigint[] = [];
  const applyConfChange = ({ changes }: ConfChangeV2) => {
    nodes.push(...changes.map(({ nodeId }) => nodeId));
    return { ...emptyConfState(), voters: [1n, 2n] };
  };
  const applyChange: StateMachine["applyChange"] = ({ raft }) => {
    const isRefused = refuses.includes(raft.changes[0]!.nodeId);
    return { error: isRefused ? etcdError("memberNotFound") : undefined, response: [] };
  };
  const store = { appliedIndex: held, setApplied: () => {} };
  const parts = {
    state: {
      machine: { applyChange, begin: (entry: Entry) => [1n, { error: errors[entry.index] }, "put"], stage: () => {} },
      store,
      backend,
      membership: { members: [] },
      watchHub: { flush: () => {} },
      log: silentLogger,
    } as unknown as MemberState,
    clock: new FakeClock(),
    events: new MemberEvents(),
    lifetime: new Lifetime(),
    warningApplyMs: 100,
    slowApplies: new RecordedMetrics().counter({ name: "slow", help: "" }),
    opened: { applyConfChange, onApplied: () => {}, replicatedLog: {} } as unknown as OpenedLog,
    applyTimes: { observe: () => {} },
    responseTimes: { observe: () => {} },
    pending: { requestOf: () => undefined, settle: () => undefined },
    named: { startAt: () => {}, record: () => {} },
    commitScheduler: { staged: () => {} },
    reads: { release: () => {} } as unknown as ReadRounds,
  };
  return { applier: new EntryApplier({ ...parts, ...more }), nodes };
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
