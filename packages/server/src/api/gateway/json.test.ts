import assert from "node:assert/strict";
import { test } from "node:test";
import {
  CompareTarget,
  FilterType,
  type MessageType,
  messageTypes,
  PutRequest,
  RangeRequest,
  RangeResponse,
  SortOrder,
  TxnRequest,
  WatchCreateRequest,
} from "@etcd-ts/proto";
import { arbitraryMessage } from "@etcd-ts/proto/testing";
import fc from "fast-check";
import { JsonFieldError, messageFromJson } from "./json-reader.ts";
import { JsonSyntaxError, jsonValues } from "./json-values.ts";
import { type BytesForm, jsonPieces } from "./json-writer.ts";

const bytes = (value: string): Uint8Array => new TextEncoder().encode(value);

function textOf<T>(type: MessageType<T>, message: T, form: BytesForm = "base64"): string {
  return [...jsonPieces(type, message, form)].map((piece) => new TextDecoder().decode(piece)).join("");
}

function read<T>(type: MessageType<T>, text: string, form: BytesForm = "base64"): T {
  return messageFromJson(type, [...jsonValues(text, 1)][0], form);
}

test("every etcdserverpb message round-trips through JSON, with bytes in either encoding", () => {
  for (const type of messageTypes.filter(({ typeName }) => typeName.startsWith("etcdserverpb."))) {
    fc.assert(
      fc.property(arbitraryMessage(type), fc.constantFrom<BytesForm>("base64", "utf8"), (message, form) => {
        const text = textOf(type, message, form);
        JSON.parse(text);
        assert.deepEqual(read(type, text, form), message);
      }),
      { numRuns: 20 },
    );
  }
});

test("a 19-digit JSON number keeps its precision, and a string of a NUL character and 19 digits is not mistaken for a number", () => {
  const { key, lease } = read(PutRequest, '{"key":"\\u00001234567890123456789","lease":1234567890123456789}', "utf8");
  assert.deepEqual([key, lease], [bytes(`\0${"1234567890123456789"}`), 1234567890123456789n]);
});

test("a response is encoded as in etcd's gateway: snake_case names, 64-bit integers as strings, and no default values", () => {
  const response = RangeResponse.create({
    header: { clusterId: 2n ** 64n - 1n, memberId: 0n, revision: 7, raftTerm: 2 },
    kvs: [{ key: bytes("a"), value: bytes("<b>"), createRevision: 5, modRevision: 7, version: 2, lease: -1n }],
    count: 1,
  });
  assert.equal(
    textOf(RangeResponse, response),
    '{"header":{"cluster_id":"18446744073709551615","revision":"7","raft_term":"2"},' +
      '"kvs":[{"key":"YQ==","create_revision":"5","mod_revision":"7","version":"2","value":"PGI+","lease":"-1"}],"count":"1"}',
  );
  assert.equal(textOf(RangeResponse, RangeResponse.create()), "{}");
});

test("a long response is written in pieces that form one JSON text", () => {
  const kv = { key: bytes("k"), value: new Uint8Array(1000), createRevision: 1, modRevision: 1, version: 1, lease: 0n };
  const pieces = [...jsonPieces(RangeResponse, RangeResponse.create({ kvs: Array(500).fill(kv) }), "base64")];
  assert.ok(pieces.length > 5);
  const whole = pieces.map((piece) => new TextDecoder().decode(piece)).join("");
  assert.equal(JSON.parse(whole).kvs.length, 500);
});

const accepted: readonly [name: string, text: string, message: PutRequest][] = [
  ["names in camelCase", '{"key":"YQ==","prevKv":true}', PutRequest.create({ key: bytes("a"), prevKv: true })],
  ["names as in .proto files", '{"key":"YQ==","prev_kv":true}', PutRequest.create({ key: bytes("a"), prevKv: true })],
  [
    "a 64-bit ID as a JSON number, which keeps every digit",
    '{"lease":7587862094572349192}',
    PutRequest.create({ lease: 7587862094572349192n }),
  ],
  ["a 64-bit ID as a JSON string", '{"lease":"-9223372036854775808"}', PutRequest.create({ lease: -(2n ** 63n) })],
  [
    "a base64 key that decodes to a long run of digits",
    '{"key":"MTIzNDU2Nzg5MDEyMzQ1Njc4OTA="}',
    PutRequest.create({ key: bytes("12345678901234567890") }),
  ],
  ["base64 without padding", '{"key":"YQ"}', PutRequest.create({ key: bytes("a") })],
  ["bytes in URL-safe base64", '{"key":"-_8="}', PutRequest.create({ key: Uint8Array.of(0xfb, 0xff) })],
  ["null for an unset field", '{"key":null}', PutRequest.create()],
  ["an integer in exponent notation", '{"lease":"1.2e1"}', PutRequest.create({ lease: 12n })],
  ["unknown fields", '{"future":[{"a":"\\"}"}]}', PutRequest.create()],
  ["whitespace around JSON tokens", ' \n{ "key" : "YQ==" }\r\n', PutRequest.create({ key: bytes("a") })],
];

for (const [name, text, message] of accepted) {
  test(`a request may have ${name}`, () => assert.deepEqual(read(PutRequest, text), message));
}

test("the JSON reader accepts an enum value by name or by number", () => {
  assert.equal(read(RangeRequest, '{"sort_order":"DESCEND"}').sortOrder, SortOrder.DESCEND);
  assert.equal(read(RangeRequest, '{"sort_order":2}').sortOrder, SortOrder.DESCEND);
});

test("unknown enum names are ignored, as unknown fields are", () => {
  assert.equal(read(RangeRequest, '{"sort_order":"SIDEWAYS"}').sortOrder, SortOrder.NONE);
  const { filters } = read(WatchCreateRequest, '{"filters":["NOPE","NODELETE"]}');
  assert.deepEqual(filters, [FilterType.NODELETE]);
});

test("a oneof member that is given with its default value counts as set", () => {
  const { compare } = read(TxnRequest, '{"compare":[{"target":"CREATE","key":"YQ==","create_revision":"0"}]}');
  assert.deepEqual([compare[0]?.target, compare[0]?.createRevision], [CompareTarget.CREATE, 0]);
});

const refused: readonly [text: string, message: RegExp][] = [
  ['{"key":"not base64!"}', /^key: "not base64!" is not a base64 string/],
  ['{"key":1}', /^key: 1 is not a base64 string/],
  ['{"lease":"x"}', /^lease: "x" is not a whole number/],
  ['{"lease":1.5}', /^lease: 1.5 is not a whole number/],
  ['{"lease":9223372036854775808}', /^lease: 9223372036854775808 is not a number from/],
  ['{"lease":"07"}', /^lease: "07" is not a whole number/],
  ['{"key":1234567890123456}', /^key: 1234567890123456 is not a base64 string/],
  ['{"key":"YQ==\\n"}', /^key: "YQ==\\n" is not a base64 string/],
  ['{"prev_kv":"true"}', /^prev_kv: "true" is not true or false/],
  ["[]", /^the body: \[\] is not an object/],
  ["7", /^the body: 7 is not an object/],
];

for (const [text, message] of refused) {
  test(`the body ${text} is rejected with an error that says which value is invalid`, () => {
    assert.throws(
      () => read(PutRequest, text),
      (error) => error instanceof JsonFieldError && message.test(error.message),
    );
  });
}

test("invalid JSON is rejected as a syntax error", () => {
  for (const text of ["not json", '{"key":', '{"key":"YQ==', "}", '"', "{]", "\\", "\ufeff{}"]) {
    assert.throws(() => read(PutRequest, text), JsonSyntaxError, text);
  }
});

test("a transaction that is nested 20 levels deep is accepted, and one of 2,000 levels is rejected", () => {
  const deep = (depth: number) => `${'{"success":[{"request_txn":'.repeat(depth)}{}${"}]}".repeat(depth)}`;
  assert.equal(read(TxnRequest, deep(20)).success.length, 1);
  assert.throws(() => read(TxnRequest, deep(2000)), /nested too deeply/);
});

test("jsonValues() yields the concatenated JSON values of one body in order, up to a limit", () => {
  assert.deepEqual([...jsonValues('{"a":1}{"b":"}"} [3] 4', 10)], [{ a: 1 }, { b: "}" }, [3], 4]);
  assert.deepEqual([...jsonValues("{}{}{}", 2)], [{}, {}]);
  assert.deepEqual([...jsonValues(" \n ", 2)], []);
});
