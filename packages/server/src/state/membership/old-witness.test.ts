import assert from "node:assert/strict";
import { test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { decodeGenerationChange, type Generation, generationConfChange } from "./generation.ts";
import { parseId } from "./ids.ts";
import { decodeConfigChangeContext, encodeMember } from "./member-json.ts";
import { Membership } from "./membership.ts";
import { decodeOldWitnessChange, type OldWitness, type OldWitnessChange, oldWitnessConfChange } from "./old-witness.ts";
import { decodeWitnessChange } from "./witness-setting.ts";

const pending = { mayBeDrill: true, acceptsLoss: false, voidFences: ["1 0 2"] };
const witness: OldWitness = {
  id: 2n ** 64n - 3n,
  url: "s3://b/ü",
  owner: { survivorId: 2n ** 63n, nonce: 7 },
  pending,
  retirement: undefined,
  takeover: { fence: "1 0 2", isDone: true },
};
const { id } = witness;

function retired(index: number, absentIds: bigint[] = []): OldWitness {
  const retirement = { index, absentIds, wasUnreadable: absentIds.length > 0 };
  return { ...witness, id: BigInt(index), owner: undefined, pending: undefined, retirement };
}

function start() {
  const backend = new MemoryBackend();
  const open = () => new Membership({ backend });
  return { backend, open, membership: open() };
}

test("each change survives its log entry, in which release 1.1 sees only an update of member 0", () => {
  const changes: OldWitnessChange[] = [
    { type: "add", witnesses: [witness, retired(5, [2n ** 63n, 1n])] },
    { type: "claimed", id },
    { type: "takeover", id, takeover: { fence: "1 0 3", isDone: false } },
    { type: "forget", id },
    { type: "clear" },
  ];
  const generation: Generation = {
    id: 1n,
    index: 2,
    term: 3,
    commit: 2,
    loss: "none",
    survivorId: 4n,
    survivorAddress: 5n,
  };

  for (const change of changes) {
    const beginning = generationConfChange(generation, change);
    assert.deepEqual(decodeGenerationChange(beginning), generation);

    for (const { context } of [beginning, oldWitnessConfChange(change)]) {
      assert.deepEqual(decodeOldWitnessChange(context), change);
      assert.equal(decodeWitnessChange(context), undefined);
      assert.ok(decodeConfigChangeContext(context, 0n).ok);
    }
  }
});

test("a client's update of member 0 cannot change an old witness", () => {
  const name = new TextDecoder().decode(oldWitnessConfChange({ type: "clear" }).context);
  const context = encodeMember({ id: 0n, name, peerUrls: [name], clientUrls: [], isLearner: false });
  assert.equal(decodeOldWitnessChange(context), undefined);
});

test("an old witness is stored under a valid member ID, beside the mark of its removal", () => {
  const { backend, membership, open } = start();
  membership.applyWitness({ type: "set", id, url: witness.url, onlyFirst: false }, 1);
  membership.applyOldWitness({ type: "add", witnesses: [witness] });
  membership.applyWitness({ type: "remove" }, 2);

  const reopened = open();
  assert.deepEqual([reopened.oldWitnesses, reopened.hadWitness, reopened.isRemoved(id)], [[witness], true, true]);

  const stored = backend.slice(buckets.membersRemoved, { start: new Uint8Array(0), limit: 10 });
  assert.deepEqual(
    stored.map(({ key }) => parseId(new TextDecoder().decode(key))),
    [2n, id],
  );
});

test("a late confirmation of its claim does not bring back a witness that was forgotten", () => {
  const { membership, open } = start();
  const other = { ...witness, id: 5n };
  membership.applyOldWitness({ type: "add", witnesses: [witness, other] });
  membership.applyOldWitness({ type: "forget", id });
  for (const one of [witness, other]) membership.applyOldWitness({ type: "claimed", id: one.id });
  assert.deepEqual(open().oldWitnesses, [{ ...other, pending: undefined }]);

  membership.applyOldWitness({ type: "clear" });
  assert.deepEqual(open().oldWitnesses, []);
});

test("of the witnesses that were changed with all voters present, only the last four are kept", () => {
  const { open, membership } = start();
  const later = [4, 5, 6, 7].map((index) => retired(index));
  membership.applyOldWitness({ type: "add", witnesses: [retired(1, [9n]), retired(2), retired(3)] });
  membership.applyOldWitness({ type: "claimed", id: 2n });
  for (const one of later) open().applyOldWitness({ type: "add", witnesses: [one] });

  assert.deepEqual(new Set(open().oldWitnesses.map((one) => one.id)), new Set([1n, 2n, 4n, 5n, 6n, 7n]));
});

test("a takeover that has ended does not begin again, and the end of an earlier one does not end it", () => {
  const { open, membership } = start();
  const after = (fence: string, isDone: boolean) => {
    membership.applyOldWitness({ type: "takeover", id, takeover: { fence, isDone } });
    return open().oldWitnesses[0]!.takeover;
  };
  membership.applyOldWitness({ type: "add", witnesses: [witness] });

  assert.deepEqual(after("first", false), { fence: "first", isDone: false });
  assert.deepEqual(after("first", true), { fence: "first", isDone: true });
  assert.deepEqual(after("first", false), { fence: "first", isDone: true });
  after("second", false);
  assert.deepEqual(after("first", true), { fence: "second", isDone: false });
});
