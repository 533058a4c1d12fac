// Tests the encoding of membership changes, and that random sequences of them keep the membership consistent.
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type ConfState, emptyConfState } from "../types.ts";
import {
  type ConfChange,
  type ConfChangeSingle,
  type ConfChangeTransition,
  type ConfChangeType,
  type ConfChangeV2,
  changeMembership,
  changeSimply,
  decodeConfChange,
  decodeConfChangeV2,
  encodeConfChange,
  encodeConfChangeV2,
  restoreMembership,
} from "./index.ts";

const type = fc.constantFrom<ConfChangeType[]>(0, 1, 2, 3);
const nodeId = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const context = fc.uint8Array({ maxLength: 20 });
const single: fc.Arbitrary<ConfChangeSingle> = fc.record({ type, nodeId }, { noNullPrototype: true });
const v1: fc.Arbitrary<ConfChange> = fc.record({ id: nodeId, type, nodeId, context }, { noNullPrototype: true });
const transition = fc.constantFrom<ConfChangeTransition[]>(0, 1, 2);
const changes = fc.array(single, { maxLength: 5 });
const v2: fc.Arbitrary<ConfChangeV2> = fc.record({ transition, changes, context }, { noNullPrototype: true });

test("ConfChange and ConfChangeV2 round-trip through their encoding", () => {
  fc.assert(fc.property(v1, (change) => assert.deepEqual(decodeConfChange(encodeConfChange(change)), change)));
  fc.assert(fc.property(v2, (change) => assert.deepEqual(decodeConfChangeV2(encodeConfChangeV2(change)), change)));
});

test("ConfChange and ConfChangeV2 encode to the same bytes as in Go's raftpb", () => {
  const none = new Uint8Array(0);
  assert.deepEqual([...encodeConfChange({ id: 0n, type: 0, nodeId: 2n, context: none })], [0x10, 0, 0x18, 2]);
  assert.deepEqual(
    [...encodeConfChange({ id: 300n, type: 1, nodeId: 2n, context: Uint8Array.of(7) })],
    [0x08, 0xac, 2, 0x10, 1, 0x18, 2, 0x22, 1, 7],
  );
  const change: ConfChangeV2 = { transition: 2, changes: [{ type: 3, nodeId: 5n }], context: none };
  assert.deepEqual([...encodeConfChangeV2(change)], [0x08, 2, 0x12, 4, 0x08, 3, 0x10, 5]);
});

test("empty data decodes as a ConfChangeV2 without changes, which is the request to leave a joint configuration", () => {
  assert.deepEqual(decodeConfChangeV2(new Uint8Array(0)), { transition: 0, changes: [], context: new Uint8Array(0) });
});

test("decodeConfChange() and decodeConfChangeV2() never throw on arbitrary bytes", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      for (const decoded of [decodeConfChange(bytes), decodeConfChangeV2(bytes)]) {
        assert.ok(decoded === undefined || decoded.context.length <= bytes.length);
      }
    }),
  );
});

test("decoding a ConfChange skips unknown fields, and returns undefined for an unknown change type or transition", () => {
  assert.equal(decodeConfChange(Uint8Array.of(0x18, 2, 0x7a, 1, 9))?.nodeId, 2n);
  assert.equal(decodeConfChange(Uint8Array.of(0x10, 4)), undefined);
  assert.equal(decodeConfChangeV2(Uint8Array.of(0x08, 3)), undefined);
});

const smallChange: fc.Arbitrary<ConfChangeV2> = fc.record({
  transition,
  changes: fc.array(fc.record({ type, nodeId: fc.bigInt({ min: 0n, max: 5n }) }), { maxLength: 4 }),
  context: fc.constant(new Uint8Array(0)),
});

function assertSound(state: ConfState): void {
  const voters = [...state.voters, ...state.votersOutgoing];
  assert.ok(state.voters.length > 0);
  assert.ok(state.learners.every((id) => !voters.includes(id)));
  assert.ok(state.learnersNext.every((id) => state.votersOutgoing.includes(id) && !state.voters.includes(id)));
  assert.ok(!state.autoLeave || state.votersOutgoing.length > 0);
  assert.deepEqual(restoreMembership(state), {
    ok: true,
    confState: state,
    fresh: new Set([...voters, ...state.learners]),
  });
}

test("random sequences of valid changes produce only consistent memberships", () => {
  fc.assert(
    fc.property(fc.array(smallChange, { maxLength: 12 }), (changes) => {
      let state: ConfState = { ...emptyConfState(), voters: [1n] };
      for (const change of changes) {
        const result = changeMembership(state, change);
        if (!result.ok) continue;
        const voters = new Set(state.voters);
        const changed = result.confState.voters.filter((id) => !voters.has(id)).length;
        const isSimple = state.votersOutgoing.length === 0 && result.confState.votersOutgoing.length === 0;
        assert.ok(!isSimple || changed <= 1);
        state = result.confState;
        assertSound(state);
      }
    }),
  );
});

test("restoreMembership() rejects a voter that is also a learner, and learnersNext or autoLeave outside a joint configuration", () => {
  const base = { ...emptyConfState(), voters: [1n] };
  for (const wrong of [{ learners: [1n] }, { learnersNext: [1n] }, { autoLeave: true }]) {
    assert.equal(restoreMembership({ ...base, ...wrong }).ok, false);
  }
});

const add = (nodeId: bigint): ConfChangeSingle => ({ type: 0, nodeId });
const remove = (nodeId: bigint): ConfChangeSingle => ({ type: 1, nodeId });
const membersOf = (members: Partial<ConfState>) => ({ ...emptyConfState(), ...members });

/** Returns the membership after a change, or the reason why it is refused. */
function outcomeOf(from: Partial<ConfState>, transition: ConfChangeTransition, ...changes: ConfChangeSingle[]) {
  const result = changeMembership(membersOf(from), { transition, changes, context: new Uint8Array(0) });
  return result.ok ? result.confState : result.reason;
}

test("the transition and the number of changes decide whether a joint configuration is entered, and who leaves it", () => {
  const from = { voters: [2n] };
  const joint = { voters: [1n, 2n], votersOutgoing: [2n] };

  assert.deepEqual(outcomeOf(from, 0, add(1n)), membersOf({ voters: [1n, 2n] }));
  assert.deepEqual(outcomeOf(from, 1, add(1n)), membersOf({ ...joint, autoLeave: true }));
  assert.deepEqual(outcomeOf(from, 2, add(1n)), membersOf(joint));
  assert.deepEqual(
    outcomeOf(from, 0, add(10n), add(1n)),
    membersOf({ ...joint, voters: [1n, 2n, 10n], autoLeave: true }),
  );
  assert.deepEqual(outcomeOf(joint, 0), membersOf({ voters: [1n, 2n] }));
});

test("a joint configuration needs voters on both sides, and only a joint configuration can be left", () => {
  assert.equal(outcomeOf({}, 2, add(1n)), "can't make a zero-voter config joint");
  assert.equal(outcomeOf({ voters: [1n] }, 2, remove(1n)), "removed all voters");
  assert.equal(outcomeOf({ voters: [1n] }, 0), "can't leave a non-joint config");
});

test("a simple change must not add, remove or replace more than one voter", () => {
  for (const changes of [
    [add(4n), add(5n)],
    [remove(2n), remove(3n)],
    [remove(3n), add(4n)],
  ]) {
    assert.deepEqual(changeSimply(membersOf({ voters: [1n, 2n, 3n] }), changes), {
      ok: false,
      reason: "more than one voter changed without entering joint config",
    });
  }
});

test("an outgoing voter that is removed and added again keeps its progress", () => {
  const change = { transition: 0 as const, changes: [remove(2n), add(2n), add(3n)], context: new Uint8Array(0) };
  const result = changeMembership(membersOf({ voters: [1n, 2n] }), change);
  assert.deepEqual(result.ok && result.fresh, new Set([3n]));
});
