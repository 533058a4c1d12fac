// Tests that messages assembled from encoded parts equal the output of the full codec.
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { DecodeError, emptyBytes, type MessageType } from "../codec/index.ts";
import {
  DeleteRangeResponse,
  Event,
  InternalRaftRequest,
  KeyValue,
  PutResponse,
  RangeResponse,
  RangeStreamResponse,
  ResponseOp,
  raw,
  TxnResponse,
  WatchResponse,
} from "../generated/index.ts";
import { arbitraryMessage } from "../testing/arbitrary-message.ts";
import { peekInternalRequest, withoutValue, wrapInternalRequest } from "./index.ts";
import type { InternalRequestField } from "./internal-request.ts";

type AnyType = MessageType<unknown>;

const pairs: readonly [AnyType, AnyType][] = [
  [RangeResponse, raw.RangeResponseRaw],
  [RangeStreamResponse, raw.RangeStreamResponseRaw],
  [PutResponse, raw.PutResponseRaw],
  [DeleteRangeResponse, raw.DeleteRangeResponseRaw],
  [ResponseOp, raw.ResponseOpRaw],
  [TxnResponse, raw.TxnResponseRaw],
  [Event, raw.EventRaw],
  [WatchResponse, raw.WatchResponseRaw],
];

for (const [full, view] of pairs) {
  test(`${full.typeName} encodes to the same bytes with the raw codec as with the full codec`, () => {
    assert.equal(view.typeName, full.typeName.replace("mvccpb", "etcdserverpb"));
    fc.assert(
      fc.property(arbitraryMessage(full), (message) => {
        const bytes = full.encode(message);
        const parts = view.decode(bytes);
        assert.equal(view.sizeOf(parts), bytes.length);
        assert.deepEqual(view.encode(parts), bytes);
      }),
      { numRuns: 60 },
    );
  });
}

const requestFields = InternalRaftRequest.fields.filter(
  (field) => field.type === "message" && field.localName !== "header",
);
const arbitraryRequest = fc.constantFrom(...requestFields).chain((field) =>
  fc.record({
    field: fc.constant(field.localName as InternalRequestField),
    request: arbitraryMessage(field.message!()),
    type: fc.constant(field.message!()),
    headerId: fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
    username: fc.string(),
    authRevision: fc.nat(),
    name: fc.option(fc.uint8Array(), { nil: undefined }),
  }),
);

test("wrapInternalRequest() produces the same bytes as the full codec, and peekInternalRequest() extracts the request", () => {
  fc.assert(
    fc.property(arbitraryRequest, ({ field, request, type, headerId, username, authRevision, name }) => {
      const encoded = type.encode(request);
      const wrapped = wrapInternalRequest({ headerId, username, authRevision, name, field, raw: encoded });
      const header = { id: headerId, username, authRevision, name };
      assert.deepEqual(wrapped, InternalRaftRequest.encode(InternalRaftRequest.create({ header, [field]: request })));
      assert.deepEqual(peekInternalRequest(wrapped), { ...header, field, raw: encoded });
    }),
    { numRuns: 300 },
  );
});

test("peekInternalRequest() returns an undefined field for a request from a later release", () => {
  const entry = Uint8Array.of(0xa2, 0x06, 0x02, 0x08, 0x07, 0x82, 0x7d, 0x01, 0xff);
  assert.deepEqual(peekInternalRequest(entry), {
    id: 7n,
    username: "",
    authRevision: 0,
    name: undefined,
    field: undefined,
    raw: emptyBytes,
  });
});

test("peekInternalRequest() returns the top-level ID of an InternalRaftRequest that has no header", () => {
  const entry = InternalRaftRequest.encode(InternalRaftRequest.create({ id: 3n, authEnable: {} }));
  assert.equal(peekInternalRequest(entry).id, 3n);
});

test("peekInternalRequest() throws a DecodeError for a truncated entry", () => {
  assert.throws(() => peekInternalRequest(Uint8Array.of(0x22, 0x05, 0x01)), new DecodeError("unexpected EOF"));
});

test("withoutValue() removes the value of an encoded KeyValue, and keeps all other fields", () => {
  fc.assert(
    fc.property(arbitraryMessage(KeyValue), (message) => {
      const expected = KeyValue.encode({ ...(message as KeyValue), value: emptyBytes });
      assert.deepEqual(withoutValue(KeyValue.encode(message as KeyValue)), expected);
    }),
  );
});
