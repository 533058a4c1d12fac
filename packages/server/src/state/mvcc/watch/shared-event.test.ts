import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyValue, WatchResponse } from "@etcd-ts/proto";
import fc from "fast-check";
import { eventTypes } from "../stored-event.ts";
import { RecordField } from "./shared-event.ts";

/** Value sizes around those at which a length prefix grows by a byte. */
const valueBytes = fc.oneof(fc.nat(200), fc.integer({ min: 8_100, max: 16_500 }));
const keyValue = valueBytes.map((size) =>
  KeyValue.create({ key: Uint8Array.of(7), value: new Uint8Array(size).fill(9) }),
);

test("a RecordField writes the same bytes as the generated encoder, and nothing outside them", () => {
  const type = fc.constantFrom(eventTypes.put, eventTypes.delete);

  fc.assert(
    fc.property(type, keyValue, fc.option(keyValue, { nil: undefined }), (type, kv, prevKv) => {
      const field = new RecordField(type, KeyValue.encode(kv), prevKv && KeyValue.encode(prevKv));
      const bytes = new Uint8Array(field.length + 2).fill(0xff);
      field.encodeInto(bytes, 1);

      const expected = WatchResponse.encode(WatchResponse.create({ events: [{ type, kv, prevKv }] }));
      assert.deepEqual(bytes, Uint8Array.of(0xff, ...expected, 0xff));
    }),
  );
});
