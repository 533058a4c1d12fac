import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import {
  decodeConfigChangeContext,
  decodeMember,
  encodeBootstrapMember,
  encodeConfigChangeContext,
  encodeMember,
} from "./member-json.ts";

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
const bytes = (value: string) => new TextEncoder().encode(value);
const voter = { id: 0x8e9e05c52164694dn, name: "", peerUrls: ["http://a:1"], clientUrls: [], isLearner: false };

test("a member is encoded to the same JSON as in Go etcd, with the same field order, no empty fields, and exact 64-bit IDs", () => {
  assert.equal(text(encodeMember(voter)), '{"id":10276657743932975437,"peerURLs":["http://a:1"]}');
  const full = { ...voter, name: "m1", clientUrls: ["http://c:1", "http://d:1"], isLearner: true };
  assert.equal(
    text(encodeConfigChangeContext({ member: full, isPromote: false })),
    '{"id":10276657743932975437,"peerURLs":["http://a:1"],"isLearner":true,"name":"m1","clientURLs":["http://c:1","http://d:1"],"isPromote":false}',
  );
});

test("encodeMember() escapes the same characters as Go's JSON encoder", () => {
  assert.ok(text(encodeMember({ ...voter, name: '<&>\u2028"' })).includes('"name":"\\u003c\\u0026\\u003e\\u2028\\""'));
});

test("decodeConfigChangeContext() accepts null lists, missing fields and an ID of 0, because Go etcd writes them", () => {
  const context = decodeConfigChangeContext(bytes('{"id":0,"peerURLs":null,"isPromote":true}'), 7n);
  assert.deepEqual(context, {
    ok: true,
    value: {
      member: { id: 7n, name: "", peerUrls: [], clientUrls: [], isLearner: false },
      isPromote: true,
      legacy: false,
    },
  });
});

test("encodeBootstrapMember() sets the legacy flag for a pre-2.0 cluster, and otherwise returns the same JSON as encodeMember()", () => {
  for (const legacy of [true, false]) {
    const context = decodeConfigChangeContext(encodeBootstrapMember(voter, { legacy }), voter.id);
    assert.deepEqual(context, { ok: true, value: { member: voter, isPromote: false, legacy } });
  }
  assert.deepEqual(encodeBootstrapMember(voter, { legacy: false }), encodeMember(voter));
});

test("decodeMember() returns an error for invalid JSON, a wrong ID or a wrong field type, and does not throw", () => {
  const reason = (value: string) => {
    const member = decodeMember(bytes(value), 1n);
    assert.ok(!member.ok);
    return member.error;
  };
  assert.equal(reason(""), "not a JSON object");
  assert.equal(reason("[]"), "not a JSON object");
  assert.equal(reason('{"id":2}'), "id 2 in the value, 1 expected");
  assert.equal(reason('{"id":1,"peerURLs":[1]}'), "a field has the wrong type");
  assert.equal(reason('{"id":1,"name":5}'), "a field has the wrong type");
});

test("every member survives an encode and decode round trip", () => {
  const member = fc.record(
    {
      id: fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
      name: fc.string(),
      peerUrls: fc.array(fc.string()),
      clientUrls: fc.array(fc.string()),
      isLearner: fc.boolean(),
    },
    { noNullPrototype: true },
  );
  fc.assert(
    fc.property(member, fc.boolean(), (value, isPromote) => {
      assert.deepEqual(decodeMember(encodeMember(value), value.id), { ok: true, value });
      const context = { member: value, isPromote, legacy: false };
      assert.deepEqual(decodeConfigChangeContext(encodeConfigChangeContext(context), value.id), {
        ok: true,
        value: context,
      });
    }),
  );
});
