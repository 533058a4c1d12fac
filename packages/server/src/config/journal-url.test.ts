import assert from "node:assert/strict";
import { test } from "node:test";
import { parseYaml } from "../adapters/index.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };
const url = 'postgres://user:SECRET "SECRET@host/db';

function errorOf(argv: readonly string[], env: Record<string, string> = {}): string {
  const result = parseConfig({ argv, env, readFile: () => Buffer.from(`journal-url: ['${url}']`), parseYaml, build });
  assert.ok("error" in result);
  return result.error;
}

test("an error message omits the password of a journal URL that was given to the wrong setting or in the wrong form", () => {
  const errors = [
    errorOf(["--audit-log-max-size", `--journal-url=${url}`]),
    errorOf([], { ETCD_JOURNAL_CHECKPOINT_INTERVAL: url }),
    errorOf(["--config-file", "a.yml"]),
  ];
  for (const error of errors) assert.doesNotMatch(error, /SECRET/);
  assert.match(errors[0]!, /for flag -audit-log-max-size/);
});
