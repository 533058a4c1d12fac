import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyBytes, wrapInternalRequest } from "@etcd-ts/proto";
import { EntryType } from "@etcd-ts/raft";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import type { Auth } from "../auth/index.ts";
import { Membership } from "../membership/index.ts";
import { type CoreState, Extensions } from "./extension.ts";
import { StateMachine } from "./state-machine.ts";
import { fromHex, recordedEntries } from "./testing/index.ts";
import { UnknownRequestError } from "./unknown-request.ts";

/** Returns a state machine whose only state is the membership, so an entry that touches any other state throws. */
function fixture() {
  const membership = new Membership({ backend: new MemoryBackend() });
  const state = { membership, auth: {} as Auth } as CoreState;
  return { membership, machine: new StateMachine(state, new Extensions([], state)) };
}

test("apply() throws UnknownRequestError for a malformed entry, and for an unknown request type, whose field number it reports", () => {
  const { machine } = fixture();
  for (const [digits, kind] of [
    // Two unknown fields: 1303 is the next number that etcd may assign to a cluster request, and 12 has a single-byte
    // tag.
    ["a2060b0881da9584f7d0e8b9a001ba51020801", "request 1303 of InternalRaftRequest"],
    ["62020801a2060b0881da9584f7d0e8b9a001", "request 12 of InternalRaftRequest"],
    ["a2060b0881da9584f7d0e8b9a001", "no request"],
    ["ff", "no request"],
  ] as const)
    assert.throws(
      () => machine.apply({ type: EntryType.normal, term: 1, data: fromHex(digits), index: 1 }),
      (error) => error instanceof UnknownRequestError && error.message === kind,
      digits,
    );
});

test("range and downgradeVersionTest entries, which etcd may propose, change nothing", () => {
  const { machine } = fixture();
  for (const field of ["range", "downgradeVersionTest"] as const) {
    const { id, outcome } = machine.apply({
      type: EntryType.normal,
      term: 1,
      data: wrapInternalRequest({ headerId: 7n, field, raw: emptyBytes }),
      index: 1,
    });
    assert.deepEqual([id, outcome], [7n, { error: undefined, response: undefined }]);
  }
});

test("a downgradeInfoSet entry from Go etcd sets the membership's downgrade target", () => {
  const { membership, machine } = fixture();
  machine.apply({
    type: EntryType.normal,
    term: 1,
    data: fromHex(recordedEntries["3.7.1"].downgradeInfoSet),
    index: 1,
  });
  assert.deepEqual(membership.downgrade, { enabled: true, targetVersion: "3.6.0" });
});
