/**
 * Tests that a file in each import format yields its keys and values as written, or an error with the line number and
 * cause.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type KeyFileOptions, openKeyFile } from "./key-file.ts";

const open = (content: string | Uint8Array, options?: KeyFileOptions) =>
  openKeyFile(() => [Buffer.from(content)], options);
const header = '{"etcd_export":1,"prefix":"","revision":3}';
const trailer = '{"etcd_export_end":true,"keys":2}';
const exportOf = (...lines: string[]) => [header, ...lines, trailer, ""].join("\n");
const lineA = '{"key":"a","value":"é"}';
const lineB = '{"key":"b","value_base64":""}';

async function pairsOf(content: string | Uint8Array, options?: KeyFileOptions): Promise<string[]> {
  const pairs: string[] = [];
  for await (const { key, value } of (await open(content, options)).records())
    pairs.push(`${Buffer.from(key)}=${Buffer.from(value)}`);
  return pairs;
}

const samples = {
  "an export": exportOf(lineA, lineB),
  "an unsorted export": exportOf(lineB, "", lineA),
  "an indented export": exportOf(lineA, lineB).replaceAll("{", "{\n  "),
  "a selection of an export's lines": `${lineA}\n${lineB}\n`,
  "a JSON map": '{\n"b": "",\n"a": "\\u00e9"\n}',
  "a YAML map": "---\n# comment\nb:\na: é\n",
  "the output of get": '{"header":{"revision":3},"kvs":[{"key":"YQ==","value":"w6k="},{"key":"Yg=="}],"count":2}',
  "a Consul export": '[{"key":"a","flags":0,"value":"w6k="},\n{"key":"b","flags":0,"value":null}]',
};

for (const [name, text] of Object.entries(samples)) {
  test(`${name} is read the same with CRLF, a byte order mark and in UTF-16`, async () => {
    const windows = `\ufeff${text.replaceAll("\n", "\r\n")}`;
    for (const content of [text, windows, Buffer.from(windows, "utf16le"), Buffer.from(windows, "utf16le").swap16()]) {
      assert.deepEqual(await pairsOf(content), ["a=é", "b="]);
    }
  });
}

test("YAML and JSON scalars such as 007, no and 1.10 are imported as their literal text", async () => {
  const yaml = "007: no\nb: &v 1.10\nc: 007\nd: null\ne: *v\nf: !!binary aGk=\ng: |\n  x\n  y\nh: !!int 0x10";
  assert.deepEqual(await pairsOf(yaml), [
    "007=no",
    "b=1.10",
    "c=007",
    "d=null",
    "e=1.10",
    "f=hi",
    "g=x\ny\n",
    "h=0x10",
  ]);

  const json = '{"__proto__":true,"a":1.10,"b":12345678901234567890}';
  assert.deepEqual(await pairsOf(json), ["__proto__=true", "a=1.10", "b=12345678901234567890"]);
});

test("openKeyFile() rejects an invalid file with the line number and the cause", async () => {
  const cases: [string | Uint8Array, RegExp][] = [
    ["\n", /line 1: the file is empty; to mean no keys, write \{\}/],
    ["```yaml\na: 1\n```", /line 1: the file is a Markdown code block/],
    ['{"a":NaN}', /found "NaN"/],
    ["a=1\nb=2", /line 1: expected an export, JSON, or YAML/],
    ["a: 1\nb:\n  c: 2", /line 2: the value of "b" is a map/],
    ["a: 1\nb: 2\na: 3", /line 3: "a" is already defined on line 1/],
    ["a: 1\nb: !secret", /line 2: .* quote text/],
    ["a: 1\nb: *secret", /line 2: .* quote text/],
    ["a: 1\n---\nb: 2", /line 3: a second YAML document/],
    ["a: 1\nb: c: d", /line 2: invalid YAML/],
    [Buffer.from("a: 1\nb: é\n", "latin1"), /line 2: the text is not valid UTF-8/],
    ['{"a":1,\n"a":2}', /line 2: "a" is already defined on line 1/],
    ['{"a":1\n"b":2}', /line 2: invalid JSON: expected "," or "}"/],
    ['{\n"a":null}', /line 2: the value of "a" is null/],
    ['{\n"":"x"}', /line 2: the key is empty/],
    ['{"a":"\\ud800"}', /unpaired surrogate/],
    ["[".repeat(100_000), /nested more than/],
    [lineA, /either one key, or a map/],
    ['[{"key":"a","value":"true"}]', /--format consul/],
    ['[\n{"key":"a","flags":0,"value":"%"}]', /line 2: value is not valid Base64/],
    ['{"kvs":[{"key":"YQ=="}]}', /--keys-only/],
    [exportOf(lineA, '{"key":"b","value":"","leas":"1"}'), /line 3: unknown field "leas"/],
    [exportOf('{"key":"b"}'), /line 2: value is missing/],
    [exportOf(lineA) + lineB, /line 4: data follows the end/],
    [`${lineA}\n${trailer}`, /line 2: the export is cut off: its first line/],
    ['{"etcd_export":2}', /format version 2/],
  ];
  for (const [content, message] of cases) await assert.rejects(open(content), message);
});

test("an export that is cut off at any byte is reported as cut off", async () => {
  const whole = Buffer.from(exportOf(lineA, lineB).trimEnd());
  for (let length = 1; length < whole.length; length++)
    await assert.rejects(open(whole.subarray(0, length)), /cut off/);
});

test("openKeyFile() warns if a file lacks some of its keys, or has Consul flags, which are not imported", async () => {
  assert.match((await open(exportOf(lineA))).warnings[0]!, /written with 2 keys, and now has 1/);
  assert.match((await open('{"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true}')).warnings[0]!, /only 1 of the keys/);
  assert.match((await open('[{"key":"a","flags":42,"value":""}]')).warnings[0]!, /flags/);
});

test("an export's prefix and revision are ignored if it has a key outside that prefix", async () => {
  const file = await open(exportOf(lineA, lineB).replace('"prefix":""', '"prefix":"a"'));
  assert.deepEqual(file.header, { prefix: undefined, revision: 0 });
});

test("records that jq took from the output of get or of Consul are refused as text, and decoded with the format", async () => {
  const first = '{"key":"L2EvYg==","create_revision":2,"mod_revision":2,"version":1,"value":"/w==","lease":7}';
  const second = '{"key":"L2EvYw==","create_revision":3,"mod_revision":3,"version":1}';
  const plain = first.replace(',"lease":7', "");
  const indented = JSON.stringify(JSON.parse(plain), undefined, 2);
  const withoutRevisions = '{"key":"YQ==","value":"MQ=="}\n{"key":"Yg==","value":"Mg=="}';

  for (const content of [plain, indented, second, `${first}\n${second}`, `[${first}]`, withoutRevisions]) {
    await assert.rejects(open(content), /--format get/, content);
    assert.match((await open(content, { format: "get" })).partialReason ?? "", /selection/);
  }
  assert.deepEqual(await pairsOf(`${first}\n${second}`, { format: "get" }), ["/a/b=\ufffd", "/a/c="]);
  assert.deepEqual(await pairsOf(withoutRevisions, { format: "export" }), ["YQ===MQ==", "Yg===Mg=="]);

  const consul = '{"key":"a/b","value":"MQ=="}\n{"key":"a/c","value":"Mg=="}';
  for (const content of [consul, plain.replace("L2EvYg==", "/a/b-c"), '{"key":"a","flags":0,"value":"MQ=="}']) {
    await assert.rejects(open(content), /--format consul/, content);
  }
  assert.deepEqual(await pairsOf(consul, { format: "consul" }), ["a/b=1", "a/c=2"]);
  assert.deepEqual(await pairsOf(consul.replaceAll('"value"', '"flags":0,"value"')), ["a/b=1", "a/c=2"]);

  await assert.rejects(open('{"L2EvYg==":"MQ=="}'), /look like Base64/);
  await assert.rejects(open('{"header":{"revision":3},"deleted":1,"prev_kvs":[]}'), /unknown field "deleted"/);
});

test("text that happens to be valid Base64 is imported as text", async () => {
  const line = '{"key":"/app/db1","value":"MQ==","create_revision":2,"mod_revision":2,"version":1}';
  assert.deepEqual(await pairsOf(line), ["/app/db1=MQ=="]);
  assert.deepEqual(await pairsOf("name: test"), ["name=test"]);
  assert.deepEqual(await pairsOf(exportOf('{"key":"YQ==","value":"MQ=="}')), ["YQ===MQ=="]);
});

test("with isNested, the maps and lists of JSON and YAML become the same paths", async () => {
  const json = '{"/app/":{"db":{"/host":"a","port":1.10},"zones":["x",{"n":"no"}],"none":{}},"top":""}';
  const yaml = "/app/:\n  db: {/host: a, port: 1.10}\n  zones:\n  - x\n  - n: no\n  none: {}\ntop:";

  for (const content of [json, yaml]) {
    const expected = ["/app/db/host=a", "/app/db/port=1.10", "/app/zones/0=x", "/app/zones/1/n=no", "top="];
    assert.deepEqual(await pairsOf(content, { isNested: true }), expected);
    assert.match((await open(content, { isNested: true })).warnings[0]!, /empty maps and lists give no key/);
    await assert.rejects(open(content), /pass --nested/);
  }
});

test("a YAML merge key adds the members that the map does not define, from the first source that has them", async () => {
  const yaml = "a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc:\n  x: 3\n  <<: [*a, *b]";
  assert.deepEqual((await pairsOf(yaml, { isNested: true })).slice(4), ["c/x=3", "c/y=1", "c/z=2"]);
});

test("a nested file that is ambiguous is refused with the line and the cause", async () => {
  const cases: [string, RegExp][] = [
    ["a/b: 1\na:\n  b: 2", /line 3: "a\/b" is already defined on line 1/],
    ["a: {b: 1}\na: {c: 2}", /line 2: "a" is already defined on line 1/],
    ["a: &a\n  b: *a", /line 2: .* alias without an anchor/],
    ["a:\n  b:\u00a01\n  c: 2", /line 2: invalid YAML: .* no-break space/],
    ["a:\n\u00a0\u00a0b: 1", /line 2: the line has a no-break space/],
    ["a:\n  <<: x", /line 2: "<<" merges only maps/],
    ["a: !vault\n  b: 1", /line 1: .* has a YAML tag/],
    ['{"a":[\nnull]}', /line 2: the list item is null/],
    [samples["the output of get"], /"get", which is not nested/],
    [samples["an export"], /"export", which is not nested/],
  ];
  for (const [content, message] of cases) await assert.rejects(open(content, { isNested: true }), message);
});

test("YAML aliases count toward the limits on size and on the number of keys", async () => {
  const copies = Array.from({ length: 3_000 }, (_, i) => `k${i}: *a`).join("\n");
  await assert.rejects(
    open(`a: &a ${"x".repeat(100_000)}\n${copies}`),
    /line 2\d{3}: the keys and values exceed 256 MiB/,
  );

  const levels = Array.from({ length: 9 }, (_, i) => `l${i + 1}: &l${i + 1} [${`*l${i},`.repeat(10)}]`);
  await assert.rejects(open(["l0: &l0 []", ...levels].join("\n"), { isNested: true }), /more than a million keys/);
});

test("a compressed file is refused with the program that unpacks it", async () => {
  await assert.rejects(open("PK\x03\x04\xff"), /unpack it with unzip/);
  await assert.rejects(open(Uint8Array.of(0x28, 0xb5, 0x2f, 0xfd)), /unpack it with unzstd/);
});
