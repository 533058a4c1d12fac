import assert from "node:assert/strict";
import { test } from "node:test";
import { main } from "./main.ts";

for (const [args, complaint] of [
  [["--help"], /Unknown option '--help'/],
  [["--rounds", "many"], /--rounds must be a positive number/],
  [["--quick", "put-1"], /name the loads after --only/],
] as const)
  test(`the benchmark refuses the arguments ${args.join(" ")} before it measures anything`, async (t) => {
    const errors = t.mock.method(console, "error", () => {});

    assert.equal(await main([...args, "--etcd", "no-such-etcd"], "no-such-server"), 1);
    assert.match(String(errors.mock.calls[0]?.arguments[0]), complaint);
  });
