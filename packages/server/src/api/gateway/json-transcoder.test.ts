import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyValue, type MessageType, RangeResponse, ResponseHeader, ResponseOp, TxnResponse } from "@etcd-ts/proto";
import fc from "fast-check";
import { joined } from "../../lib/bytes.ts";
import { JsonTranscoder } from "./json-transcoder.ts";
import { jsonPieces } from "./json-writer.ts";

const header = ResponseHeader.create({ clusterId: 2n ** 64n - 1n, revision: 7 });
const range = fc
  .tuple(fc.array(fc.constantFrom(0, 1, 200, 70_000), { maxLength: 4 }), fc.boolean())
  .map(([sizes, more]) => {
    const kvs = sizes.map((size, i) =>
      KeyValue.create({ key: Uint8Array.of(i), value: new Uint8Array(size).fill(65), version: i, lease: -1n }),
    );
    return RangeResponse.create({ header, kvs, more, count: sizes.length });
  });
const txnOf = (responses: ResponseOp[]) => TxnResponse.create({ header, succeeded: true, responses });
const flat = fc
  .array(range, { maxLength: 2 })
  .map((all) => all.map((responseRange) => ResponseOp.create({ responseRange })));
const txn = fc
  .tuple(flat, flat)
  .map(([inner, outer]) => txnOf([ResponseOp.create({ responseTxn: txnOf(inner) }), ...outer]));

test("JsonTranscoder produces the same JSON as encoding the whole response, however its input is split", () => {
  const forms = fc.constantFrom("base64", "utf8");
  const property = fc.property(txn, fc.constantFrom(997, 65_536, 1e6), forms, (message, step, form) => {
    const bytes = TxnResponse.encode(message);
    const transcoder = new JsonTranscoder(TxnResponse as MessageType<unknown>, { sizeBytes: bytes.length, form });
    const pieces: Uint8Array[] = [];
    // Push the first 200 bytes one at a time, so that protobuf tags and lengths are split across pushes.
    for (let at = 0; at < bytes.length; at += at < 200 ? 1 : step)
      pieces.push(transcoder.push(bytes.subarray(at, at + (at < 200 ? 1 : step))));
    const text = (all: Uint8Array[]) => new TextDecoder().decode(joined(all));
    assert.equal(text(pieces), text([...jsonPieces(TxnResponse, message, form)]));
  });
  fc.assert(property, { numRuns: 40 });
});
