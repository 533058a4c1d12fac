import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { type MethodInfo, messageTypes, PutRequest, RangeRequest, services, TxnRequest } from "@etcd-ts/proto";
import { arbitraryMessage } from "@etcd-ts/proto/testing";
import fc from "fast-check";
import { gatewayOf34 } from "./gateway-dialect.ts";
import { messageFromRaw } from "./json-reader-of-34.ts";
import { loneRawValue } from "./json-values-of-34.ts";
import { jsonPieces } from "./json-writer.ts";

type Method = MethodInfo<unknown, unknown>;
const methods = Object.values(services).flatMap((service) => Object.values(service) as Method[]);

/** Request bodies sent to a real etcd 3.4.23, with its gateway's error, or `null` if it accepted them. */
const recorded: readonly [path: string, body: string, refusal: string | null][] = JSON.parse(
  readFileSync(new URL("../../../src/api/gateway/testdata/etcd-3.4.23-refusals.json", import.meta.url), "utf8"),
);

function refusalOf(path: string, body: string): string | null {
  const method = methods.find(({ gatewayPaths }) => gatewayPaths.includes(path))!;
  try {
    gatewayOf34.readRequests(method, body, "base64").next();
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

for (const path of new Set(recorded.map(([path]) => path))) {
  test(`the 3.4 gateway dialect rejects the same input at ${path} as etcd 3.4.23, with the same error message`, () => {
    const expected = recorded.filter((one) => one[0] === path);
    assert.deepEqual(
      expected.map(([, body]) => [path, body, refusalOf(path, body)]),
      expected,
    );
  });
}

const taken: readonly (readonly [body: string, message: object])[] = [
  ['{"key":[97,null]}', PutRequest.create({ key: Uint8Array.of(97, 0) })],
  ['{"key":"YQ=\\n="}', PutRequest.create({ key: Uint8Array.of(97) })],
  ['{"prev_kv":false,"prevKv":true}', PutRequest.create({ prevKv: true })],
  ['{"lease":" -9223372036854775808 "}', PutRequest.create({ lease: -(2n ** 63n) })],
  ['{"lease":"null"}', PutRequest.create()],
];

for (const [body, message] of taken) {
  test(`the gateway of 3.4 accepts ${JSON.stringify(body)}`, () =>
    assert.deepEqual(messageFromRaw(PutRequest, loneRawValue(body)), message));
}

test("every etcdserverpb message round-trips through the JSON writer and the JSON reader of the 3.4 dialect", () => {
  for (const type of messageTypes.filter(({ typeName }) => typeName.startsWith("etcdserverpb."))) {
    fc.assert(
      fc.property(arbitraryMessage(type), (message) => {
        const text = [...jsonPieces(type, message, "base64")].map((piece) => new TextDecoder().decode(piece)).join("");
        assert.deepEqual(messageFromRaw(type, loneRawValue(text)), message);
      }),
      { numRuns: 20 },
    );
  }
});

test("the JSON parser of the 3.4 dialect accepts the same input as JSON.parse()", () => {
  const isTaken = (parse: () => unknown) => {
    try {
      parse();
      return true;
    } catch {
      return false;
    }
  };
  const piece = fc.constantFrom(...'{}[]:,-+.0123eE"\\ u\n', "true", "null", '"a":', "\\u00e9");
  const mistake = fc.record({ at: fc.nat(), length: fc.nat(2), piece });
  fc.assert(
    fc.property(fc.json({ maxDepth: 3 }), mistake, (json, { at, length, piece }) => {
      const start = at % (json.length + 1);
      for (const text of [json, json.slice(0, start) + piece + json.slice(start + length)]) {
        assert.equal(
          isTaken(() => loneRawValue(text)),
          isTaken(() => JSON.parse(text)),
          text,
        );
      }
    }),
    { numRuns: 2000 },
  );
});

test("deeply nested JSON fails with tooManyOps or `exceeded max depth` instead of overflowing the stack", () => {
  const deep = `${'{"success":[{"request_txn":'.repeat(3000)}{}${"}]}".repeat(3000)}`;
  assert.throws(() => messageFromRaw(TxnRequest, loneRawValue(deep)), { code: "tooManyOps" });
  assert.throws(() => messageFromRaw(RangeRequest, loneRawValue("[".repeat(10_001))), /'\[' exceeded max depth$/);
});
