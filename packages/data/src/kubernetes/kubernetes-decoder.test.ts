import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import fc from "fast-check";
import { loadKubernetesDecoder } from "./kubernetes-decoder.ts";

const decode = await loadKubernetesDecoder((data) => inflateRawSync(data));

type Value = bigint | string | Uint8Array | Fields;
type Fields = { readonly [number: number]: Value | Value[] };

function varint(value: bigint): number[] {
  return value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(value >> 7n)];
}

function encodeField(number: bigint, value: Value): number[] {
  if (typeof value === "bigint") return [...varint(number * 8n), ...varint(BigInt.asUintN(64, value))];
  const bytes = typeof value === "string" || value instanceof Uint8Array ? Buffer.from(value) : encode(value);
  return [...varint(number * 8n + 2n), ...varint(BigInt(bytes.length)), ...bytes];
}

function encode(fields: Fields): number[] {
  return Object.entries(fields).flatMap(([number, values]) =>
    [values].flat().flatMap((value) => encodeField(BigInt(number), value)),
  );
}

function stored(type: string, object: Value): Uint8Array {
  const [apiVersion = "", kind = ""] = type.split(" ");
  return Buffer.from([...Buffer.from("k8s\0"), ...encode({ 1: { 1: apiVersion, 2: kind }, 2: object })]);
}

const textOf = (value: Uint8Array) => decode(value)?.text ?? assert.fail("not decoded");
const objectOf = (type: string, object: Value) => JSON.parse(textOf(stored(type, object)));
const secret = stored("v1 Secret", {
  1: { 1: "db", 12: { 1: "copy", 2: "hunter2" } },
  2: { 1: "password", 2: "hunter2" },
  3: "Opaque",
  9: "hunter2",
});

test("zero values are omitted as in Kubernetes' JSON, except those that were set explicitly", () => {
  assert.deepEqual(
    objectOf("apps/v1 Deployment", { 1: { 1: "web", 2: "", 8: { 1: 86_400n, 2: 0n } }, 2: { 1: 0n, 5: 0n } }),
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name: "web", creationTimestamp: "1970-01-02T00:00:00Z" },
      spec: { replicas: 0 },
    },
  );
});

test("inlined messages, Quantity, IntOrString and MicroTime fields are decoded to the same form as in Kubernetes' JSON", () => {
  const { spec } = objectOf("v1 Pod", { 2: { 1: { 1: "tmp", 2: { 2: { 2: { 1: "1Gi" } } } }, 25: -5n } });
  assert.deepEqual(spec, { volumes: [{ name: "tmp", emptyDir: { sizeLimit: "1Gi" } }], priority: -5 });

  const service = objectOf("v1 Service", { 2: { 1: [{ 4: { 1: 0n, 2: 80n } }, { 4: { 1: 1n, 3: "http" } }] } });
  assert.deepEqual(service.spec.ports, [{ targetPort: 80 }, { targetPort: "http" }]);

  const lease = objectOf("coordination.k8s.io/v1 Lease", { 2: { 4: { 1: 1n, 2: 12_000n } } });
  assert.equal(lease.spec.renewTime, "1970-01-01T00:00:01.000012Z");
});

test("the Kubernetes decoder does not round integers above 2^53", () => {
  assert.match(textOf(stored("v1 Pod", { 1: { 7: 9007199254740993n } })), /"generation": 9007199254740993\n/);
  assert.match(textOf(Buffer.from('{"apiVersion":"a/v1","kind":"A","n":9007199254740993}')), /9007199254740993/);
});

test("unknown fields, fields with an unexpected wire type, and the fields of an unknown kind are shown by field number", () => {
  const { spec } = objectOf("v1 Pod", { 2: { 1: { 2: { 99: 1n }, 99: 2n }, 3: 7n, 900: ["a", Buffer.from([255])] } });
  assert.deepEqual(spec, { volumes: [{ "#2.99": 1, "#99": 2 }], "#3": 7, "#900": ["a", { base64: "/w==" }] });

  assert.deepEqual(objectOf("example.com/v1 Route", { 1: { 1: "r" }, 2: { 1: "host" } }), {
    apiVersion: "example.com/v1",
    kind: "Route",
    metadata: { name: "r" },
    "#2": { "#1": "host" },
  });
});

test("a Secret's data, annotations and unknown fields are masked unless showSecrets is set", () => {
  const shown = decode(secret, { showSecrets: true })?.text ?? "";
  assert.equal(JSON.parse(shown).data.password, btoa("hunter2"));

  for (const value of [secret, Buffer.from(shown)]) {
    assert.deepEqual(JSON.parse(textOf(value)), {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "db", annotations: { copy: "<masked>" } },
      data: { password: "<masked>" },
      type: "Opaque",
      "#9": "<masked>",
    });
  }
});

test("a Kubernetes object that is truncated anywhere after its magic number is reported as damaged", () => {
  for (let length = 4; length < secret.length; length++)
    assert.equal(decode(secret.subarray(0, length))?.form, "damaged");
});

test("an encrypted value is shown as its encryption provider, key name and size", () => {
  assert.equal(
    textOf(Buffer.from("k8s:enc:aescbc:v1:key1:\x1b:")),
    '<encrypted by kube-apiserver with aescbc "key1", 25 bytes>',
  );
});

test("values that are not Kubernetes objects are not decoded", () => {
  for (const value of ["", "text", "{", '{"kind":"x"}', "[]"]) assert.equal(decode(Buffer.from(value)), undefined);
});

test("control characters in a Kubernetes object are escaped in its JSON, which parses back to the original characters", () => {
  const data = "\x1b[2J\x7f\x9b\u202e\r";
  const text = textOf(stored("v1 ConfigMap", { 2: { 1: "__proto__", 2: data } }));
  assert.match(text, /^[ -~\n]+$/);
  assert.deepEqual(Object.entries(JSON.parse(text).data), [["__proto__", data]]);
});

test("any well-formed protobuf message decodes to valid JSON with no control characters except newlines", () => {
  const { fields } = fc.letrec<{ fields: Fields; value: Value }>((tie) => ({
    fields: fc.dictionary(fc.integer({ min: 1, max: 12 }).map(String), fc.array(tie("value"), { maxLength: 2 }), {
      maxKeys: 4,
    }),
    value: fc.oneof({ maxDepth: 4 }, fc.bigInt(), fc.string({ unit: "binary" }), fc.uint8Array(), tie("fields")),
  }));

  fc.assert(
    fc.property(fields, (object) => {
      const text = textOf(stored("v1 Pod", object));
      assert.equal(JSON.parse(text).kind, "Pod");
      assert.doesNotMatch(text, /(?!\n)\p{Cc}/u);
    }),
  );
});

/**
 * Returns a compression frame. Its CRC-32C is computed here with a table, and checked against the standard's test
 * value.
 */
function framed(algorithm: number, body: Iterable<number>): Buffer {
  const step = (crc: number) => (crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1);
  const table = Array.from({ length: 256 }, (_, byte) => Array.from({ length: 8 }).reduce<number>(step, byte));
  const crc32c = (bytes: number[]) => ~bytes.reduce((crc, byte) => table[(crc ^ byte) & 255]! ^ (crc >>> 8), ~0) >>> 0;
  assert.equal(crc32c([...Buffer.from("123456789")]), 0xe3069283);

  const head = [...Buffer.from("\0k8s"), algorithm];
  const frame = Buffer.from([...head, 0, 0, 0, 0, ...body]);
  frame.writeUInt32LE(crc32c([...head, ...body]), head.length);
  return frame;
}

const compressed = (object: Uint8Array, length = object.length) =>
  framed(1, [...varint(BigInt(length)), ...deflateRawSync(object)]);

test("an object in a compression frame is decoded and masked like the object itself", () => {
  const configMap = stored("v1 ConfigMap", { 2: { 1: "motd", 2: "hello ".repeat(300) } });
  for (const object of [secret, configMap, Buffer.from('{"apiVersion":"a/v1","kind":"A"}')]) {
    for (const frame of [framed(0, object), compressed(object)]) assert.deepEqual(decode(frame), decode(object));
  }
});

test("a compression frame that cannot be read shows none of its content", () => {
  const frame = framed(0, secret);
  const cut = Array.from({ length: frame.length - 4 }, (_, length) => frame.subarray(0, 4 + length));
  const wrongLengths = [secret.length + 1, 2 ** 27].map((length) => compressed(secret, length));

  for (const value of [...cut, ...wrongLengths, framed(0, Buffer.from("hunter2")), frame.with(20, 0)]) {
    assert.match(textOf(value), /^<damaged Kubernetes object, \d+ bytes>$/);
  }
  assert.match(textOf(framed(2, secret)), /^<unknown compression of a Kubernetes object, \d+ bytes>$/);
});
