// Tests the decoders of membership changes with input that the encoders do not produce.
import assert from "node:assert/strict";
import { test } from "node:test";
import { noBytes } from "../types.ts";
import {
  confChangeKind,
  decodeConfChange,
  decodeConfChangeV2,
  encodeConfChange,
  encodeConfChangeV2,
  isWitnessChange,
} from "./index.ts";

const bytes = (...values: number[]) => Uint8Array.from(values);
const filler = (length: number) => Array<number>(length).fill(0xff);

/** Field 9 as a varint, as 64 bits, as a string and as 32 bits. */
const unknownFields = [
  [0x48, 0x81, 1],
  [0x49, ...filler(8)],
  [0x4a, 2, ...filler(2)],
  [0x4d, ...filler(4)],
];

test("an unknown field of any wire type is skipped, wherever it stands", () => {
  const single = { type: 1, nodeId: 7n };
  for (const unknown of unknownFields) {
    const v1 = decodeConfChange(bytes(...unknown, 0x10, 1, 0x18, 7, ...unknown));
    assert.deepEqual(v1, { id: 0n, ...single, context: noBytes });

    const inner = [...unknown, 0x08, 1, 0x10, 7];
    const v2 = decodeConfChangeV2(bytes(...unknown, 0x12, inner.length, ...inner));
    assert.deepEqual(v2, { transition: 0, changes: [single], context: noBytes });
  }
});

test("a truncated field, an overlong number or a group makes a change invalid", () => {
  const malformed = [
    ...unknownFields.map((field) => field.slice(0, -1)),
    [0x48, ...filler(10), 1],
    [0x4b, ...filler(4)],
    [0x4b],
    [0x4a],
  ];
  for (const field of malformed) {
    assert.equal(decodeConfChange(bytes(...field)), undefined);
    assert.equal(decodeConfChangeV2(bytes(...field)), undefined);
    assert.equal(decodeConfChangeV2(bytes(0x12, field.length, ...field)), undefined);
  }
});

test("the last known type and transition are accepted, and the next ones are not", () => {
  assert.equal(decodeConfChange(bytes(0x10, 3))?.type, 3);
  assert.equal(decodeConfChange(bytes(0x10, 4)), undefined);

  assert.equal(decodeConfChangeV2(bytes(0x12, 2, 0x08, 3))?.changes[0]?.type, 3);
  assert.equal(decodeConfChangeV2(bytes(0x12, 2, 0x08, 4)), undefined);

  assert.equal(decodeConfChangeV2(bytes(0x08, 2))?.transition, 2);
  assert.equal(decodeConfChangeV2(bytes(0x08, 3)), undefined);
});

test("an ID of 0 and an empty context are left out, and 128 is the first number with two bytes", () => {
  assert.deepEqual(
    encodeConfChange({ id: 0n, type: 0, nodeId: 128n, context: noBytes }),
    bytes(0x10, 0, 0x18, 0x80, 1),
  );
  assert.deepEqual(encodeConfChangeV2({ transition: 0, changes: [], context: noBytes }), bytes(0x08, 0));
});

test("only an update of node 0 is a change of the witness", () => {
  assert.equal(isWitnessChange({ type: 2, nodeId: 0n }), true);
  assert.equal(isWitnessChange({ type: 2, nodeId: 1n }), false);
  assert.equal(isWitnessChange({ type: 1, nodeId: 0n }), false);
});

test("a context that is longer than the remaining bytes makes a change invalid", () => {
  assert.equal(decodeConfChange(bytes(0x22, 2, 7)), undefined);
  assert.equal(decodeConfChangeV2(bytes(0x1a, 2, 7)), undefined);
  assert.equal(decodeConfChange(bytes(0x22, 3, 0x18, 7)), undefined, "even if those bytes are a valid field");
});

test("the absent fields of a single change are zero", () => {
  assert.deepEqual(decodeConfChangeV2(bytes(0x12, 0))?.changes, [{ type: 0, nodeId: 0n }]);
});

test("the transition decides how a change uses joint consensus, and otherwise the number of its nodes does", () => {
  const kindOf = (transition: 0 | 1 | 2, length: number) => {
    const changes = Array.from({ length }, (_, at) => ({ type: 0 as const, nodeId: BigInt(at + 1) }));
    return confChangeKind({ transition, changes, context: noBytes });
  };

  assert.deepEqual([kindOf(0, 0), kindOf(0, 1), kindOf(0, 2)], ["leave-joint", "simple", "enter-joint-and-leave"]);
  assert.deepEqual([kindOf(1, 1), kindOf(2, 1)], ["enter-joint-and-leave", "enter-joint"]);
});
