import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parse } from "yaml";
import { loadYamlWriter, withoutManagedFields } from "./object-text.ts";

const toYaml = await loadYamlWriter();
const indented = (object: unknown) => JSON.stringify(object, undefined, 2);

test("withoutManagedFields() removes only the managedFields of the object's own metadata", () => {
  const managedFields = [{ manager: "kubectl", fieldsV1: { list: [1] } }];
  const spec = { managedFields, metadata: { managedFields } };
  const expected = indented({ metadata: { name: "a" }, spec });

  for (const metadata of [{ name: "a", managedFields }, { managedFields, name: "a" }, { name: "a" }]) {
    assert.equal(withoutManagedFields(indented({ metadata, spec })), expected);
  }
});

test("an object is written as block YAML, with exact integers", () => {
  const json = '{"big":9007199254740993,"spec":{"on":"no","ports":[{"port":80}],"none":{}},"text":"a\\nb\\n"}';
  const yaml = 'big: 9007199254740993\nspec:\n  "on": "no"\n  ports:\n  - port: 80\n  none: {}\ntext: |\n  a\n  b';
  assert.equal(toYaml(json), yaml);
});

test("the YAML of any strings has no control characters, and reads back the same in YAML 1.1 and 1.2", () => {
  const pieces = [
    "no",
    "1",
    ":",
    "30",
    "0o7",
    "~",
    "<<",
    "\n",
    " ",
    "\t",
    "#",
    "-",
    "\x1b",
    "\x85",
    "\u202e",
    "é",
    '"',
  ];
  const text = fc.string({ unit: fc.constantFrom(...pieces), maxLength: 4 });

  const property = fc.property(text, text, (name, value) => {
    const object = { data: { [name]: value }, last: value };
    const yaml = `${toYaml(JSON.stringify(object))}\n`;
    assert.doesNotMatch(yaml, /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/u);
    for (const version of ["1.1", "1.2"] as const) assert.deepEqual(parse(yaml, { version }), object);
  });
  fc.assert(property, { numRuns: 500 });
});
