/** Tests the replay itself against a real server, using copies of recordings in which one response is changed. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Check } from "../../harness/index.ts";
import { readCollection } from "./collection.ts";
import { recordGrpc } from "./grpc/play.ts";
import { readGrpcScenarios } from "./grpc/scenario.ts";
import { testdata } from "./recordings.ts";
import { grpcChecks, httpChecks } from "./replay-checks.ts";
import { startGrpcServer } from "./servers.ts";

const dir = mkdtempSync(join(tmpdir(), "etcd-replay-"));
after(() => rmSync(dir, { recursive: true }));
process.env["ETCD_TS_CONFORMANCE"] = join(dir, "grpc");
process.env["ETCD_TS_CONFORMANCE_HTTP"] = join(dir, "http");

function copy(collection: string, { name, edit = String }: { name: string; edit?: (text: string) => string }): void {
  const document = readCollection(join(testdata, collection)).find((each) => each.name === name);

  mkdirSync(join(dir, collection), { recursive: true });
  writeFileSync(join(dir, collection, `${name}.json`), edit(JSON.stringify(document)));
}

/** Asserts that exactly one step of a check fails, and returns the output. */
async function onlyFailureOf([check]: Check[]): Promise<string> {
  const lines: string[] = [];
  const run = async () => check?.run({ dir, parts: [], defer: after, print: (line) => lines.push(line) });

  await assert.rejects(run, /: 1 of \d+ steps in 1 scenario differ/);
  return lines.join("\n");
}

test("grpcChecks() and httpChecks() throw if the folder has no recordings", () => {
  assert.throws(() => grpcChecks({}), /no recordings in/);
  assert.throws(() => httpChecks(["2.3"], {}), /no recordings in/);
});

test("if a recorded gRPC response is edited, the replay fails at that step", async () => {
  copy("grpc/golden", { name: "kv-put-create-update", edit: (text) => text.replace('"version":"2"', '"version":"3"') });

  assert.match(
    await onlyFailureOf(grpcChecks({})),
    /^FAIL kv-put-create-update step 4 .*version: expected "3", got "2"$/,
  );
});

test("if a recorded HTTP response is edited, the replay fails at that step", async () => {
  copy("http/scenarios", { name: "set-get-delete" });
  copy("http/golden/2.3", { name: "set-get-delete", edit: (text) => text.replace('"action":"set"', '"action":"put"') });

  assert.match(
    await onlyFailureOf(httpChecks(["2.3"], {})),
    /^FAIL set-get-delete step 2 .*action: expected "put", got "set"$/,
  );
});

test("selecting an HTTP scenario also replays the scenario named in its 'follows' field", async () => {
  copy("http/scenarios", { name: "head" });
  copy("http/scenarios", { name: "post-root", edit: (text) => text.replace("{", '{"follows":"head",') });
  for (const name of ["head", "post-root"]) copy("http/golden/3.4", { name });

  const [check] = httpChecks(["3.4"], {});
  const summary = await check?.run({ dir, parts: ["post-root"], defer: after, print: assert.fail });

  assert.match(String(summary), /in 2 scenarios$/);
});

test("the recorder reproduces a committed recording, and rejects a misspelled field", async () => {
  const scenario = readGrpcScenarios(join(testdata, "grpc")).find(({ name }) => name === "kv-put-prev-kv");
  assert.ok(scenario);
  await using server = await startGrpcServer([scenario]);

  const requests = { ...scenario, steps: scenario.steps.map((step) => ({ ...step, want: "stale" })) };
  assert.deepEqual(await recordGrpc(requests, server.endpoint), scenario);

  const misspelled = recordGrpc(
    { name: "typo", steps: [{ do: "call", rpc: "KV.Put", req: { kye: "a" } }] },
    server.endpoint,
  );
  await assert.rejects(misspelled, /typo step 1: .*PutRequest has no field kye/);
});
