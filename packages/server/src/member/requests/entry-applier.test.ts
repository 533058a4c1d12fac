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

/**
 * Returns an applier whose store has applied up to index `held`, and an array of the node IDs whose membership changes reach the
 * Raft core.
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
      machine: { applyChange, stage: () => {} },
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
