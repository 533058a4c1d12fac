import assert from "node:assert/strict";
import { test } from "node:test";
import { parseYaml } from "../adapters/index.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };

function errorOf(...argv: string[]): string {
  const result = parseConfig({ argv, env: {}, readFile: () => Buffer.from(""), parseYaml, build });
  return "error" in result ? result.error : "";
}

test("--witness-url is refused with a journal or a replica", () => {
  const witness = "--witness-url=file:///shared";
  assert.equal(errorOf(witness), "");
  assert.match(errorOf(witness, "--journal-url=postgres://host/db"), /does not work with --journal-url/);
  assert.match(errorOf(witness, "--replica-of=file:///archive"), /does not work with --replica-of/);
});

test("an invalid --witness-url is refused, and the error does not reveal a password in the URL", () => {
  assert.match(errorOf("--witness-url=/shared"), /invalid --witness-url/);
  const error = errorOf("--witness-url=s3://user:hunter2@bucket");
  assert.match(error, /must not contain credentials/);
  assert.doesNotMatch(error, /hunter2/);
});
