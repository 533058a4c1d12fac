/**
 * The committed recordings are compressed, so a diff does not show changes to them. These tests catch unintended
 * changes.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { readHttpRecordings, saveHttpRecording } from "./http/recording.ts";
import { dialects } from "./http/scenario.ts";
import { readAmendedScenarios, skippedTags, testdata } from "./recordings.ts";

test("the replayed v3 scenarios have the expected number of recorded responses", () => {
  const scenarios = readAmendedScenarios(join(testdata, "grpc"));
  const replayed = scenarios.filter(({ tags = [] }) => !tags.some((tag) => skippedTags.includes(tag)));

  assert.equal(replayed.flatMap(({ steps }) => steps).filter(({ want }) => want !== undefined).length, 8824);
});

test("each HTTP dialect has the expected number of recorded responses", () => {
  const counts = dialects.map((dialect) => [
    dialect,
    readHttpRecordings(join(testdata, "http"), dialect).flatMap(({ responses }) => responses).length,
  ]);

  assert.deepEqual(Object.fromEntries(counts), { "0.2": 895, "0.3": 976, "0.4": 5328, "2.3": 5445, "3.4": 1029 });
});

test("no recording contains a path of the machine that made it", () => {
  const files = readdirSync(testdata, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".gz"));
  assert.ok(files.length > 0);

  for (const file of files) {
    const text = gunzipSync(readFileSync(join(testdata, file))).toString();
    assert.equal(text.match(/(?<![\w.~-])\/(root|work|home|Users|tmp)\/[^"]*/)?.[0], undefined, file);
  }
});

test("HTTP recordings are read as they were saved, and saving again replaces them", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-recordings-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const recordings = readHttpRecordings(join(testdata, "http"), "2.3").filter(({ scenario }) =>
    ["watch-stream", "endpoints-misc", "random-0001"].includes(scenario.name),
  );

  for (const recording of [...recordings, ...recordings]) saveHttpRecording(folder, recording);

  assert.equal(recordings.length, 3);
  assert.equal(JSON.stringify(readHttpRecordings(folder, "2.3")), JSON.stringify(recordings));
});
