import assert from "node:assert/strict";
import { test } from "node:test";
import { numberFlag, switchFlag, textFlag } from "../cli/index.ts";
import { parseV2Flags } from "./v2-command.ts";
import { keyPath } from "./v2-keys.ts";

const known = [
  textFlag("output", "", { short: "o" }),
  switchFlag("recursive", "", { short: "r" }),
  numberFlag("ttl", ""),
];

function read(line: string, isLeading = false): unknown {
  const parsed = parseV2Flags(line.split(" "), { known, isLeading });
  if (!parsed.ok) return parsed.error;
  const { flags, args } = parsed;
  return [args.join(" "), flags.text("output"), flags.isOn("recursive"), flags.number("ttl")];
}

for (const [line, expected] of [
  ["-o json /a", ["/a", "json", false, 0]],
  ["--output=json /a", ["/a", "json", false, 0]],
  ["-output json -r /a", ["/a", "json", true, 0]],
  ["/a b --ttl 5", ["/a b", "", false, 5]],
  ["-- /a -5", ["/a -5", "", false, 0]],
  ["--nope", "flag provided but not defined: -nope"],
  ["--ttl", "flag needs an argument: -ttl"],
  ["--ttl soon", 'invalid value "soon" for flag -ttl: parse error'],
] as const) {
  test(`parseV2Flags() returns the expected flags or error for ${line}`, () => assert.deepEqual(read(line), expected));
}

test("parseV2Flags() with isLeading stops parsing flags at the command's name", () => {
  assert.deepEqual(read("-o json ls -r /a", true), ["ls -r /a", "json", false, 0]);
});

for (const [key, path] of [
  ["a", "/keys/a"],
  ["/a//b/../c/", "/keys/a/c/"],
  ["/", "/keys/"],
  ["/two words?", "/keys/two%20words%3F"],
] as const) {
  test(`keyPath() converts the key ${key} to the URL path ${path}`, () => assert.equal(keyPath(key), path));
}
