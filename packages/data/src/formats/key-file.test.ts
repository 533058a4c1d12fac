/** Tests that a file in each import format yields its keys and values as written, or an error with the line number and cause. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openKeyFile } from "./key-file.ts";

const open = (content: string | Uint8Array) => openKeyFile(() => [Buffer.from(content)]);
const header = '{"etcd_export":1,"prefix":"","revision":3}';
const trailer = '{"etcd_export_end":true,"keys":2}';
const exportOf = (...lines: string[]) => [header, ...lines, trailer, ""].join("\n");
const lineA = '{"key":"a","value":"é"}';
const lineB = '{"key":"b","value_base64":""}';

async function pairsOf(content: string | Uint8Array): Promise<string[]> {
  const pairs: string[] = [];
  for await (const { key, value } of (await open(content)).records())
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
    ["\n", /line 1: the file is empty/],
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
