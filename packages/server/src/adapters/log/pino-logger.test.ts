import assert from "node:assert/strict";
import fs, { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { PinoLogger } from "./pino-logger.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "log-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

function logged(format: "json" | "console", write: (logger: PinoLogger) => void, files = ["a.log"]): string {
  const outputs = files.map((name) => join(dir, name));
  const logger = new PinoLogger({ level: "info", format, outputs });
  write(logger);
  logger.close();
  return readFileSync(outputs.at(-1)!, "utf8");
}

test("the json format writes each log entry as one JSON line with zap's field names", () => {
  const text = logged("json", (logger) => logger.info("ready", { "member-id": "8e9e05c52164694d", took: "1.2ms" }));
  const line = JSON.parse(text) as Record<string, string>;
  assert.match(line["ts"]!, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
  assert.deepEqual(
    { ...line, ts: "", caller: line["caller"]!.replace(/\d+$/, "N") },
    {
      level: "info",
      ts: "",
      caller: "pino-logger.test.js:N",
      "member-id": "8e9e05c52164694d",
      took: "1.2ms",
      msg: "ready",
    },
  );
  assert.ok(text.endsWith("}\n"));
});

test("an Error is logged as its message, and a 64-bit ID is logged at full precision", () => {
  const text = logged("json", (logger) => logger.error("lost", { error: new Error("why"), id: 2n ** 63n }));
  const line = JSON.parse(text) as Record<string, unknown>;
  assert.equal(line["error"], "why");
  assert.ok(text.includes('"id":9223372036854775808'));
});

test("the console format is tab-separated", () => {
  const text = logged("console", (logger) => {
    logger.warn("slow", { took: "2s" });
    logger.info("plain");
  });
  assert.match(text, /^\S+Z\twarn\t\S+:\d+\tslow\t\{"took":"2s"\}\n\S+Z\tinfo\t\S+:\d+\tplain\n$/);
});

test("messages below the log level are dropped, and setLevel() changes the level at run time", () => {
  const text = logged("json", (logger) => {
    logger.debug("no");
    logger.setLevel("debug");
    logger.debug("yes");
    logger.setLevel("panic");
    logger.error("no");
  });
  assert.deepEqual(
    text
      .trim()
      .split("\n")
      .map((line) => (JSON.parse(line) as { msg: string }).msg),
    ["yes"],
  );
});

test("every log output receives every line, and an existing log file is appended to", () => {
  const first = logged("json", (logger) => logger.info("one"), ["a.log", "b.log"]);
  assert.equal(first.split("\n").length, 2);
  assert.equal(readFileSync(join(dir, "a.log"), "utf8"), first);
  assert.equal(logged("json", (logger) => logger.info("two")).split("\n").length, 3);
});

test("the PinoLogger constructor throws if an output file cannot be opened", () => {
  assert.throws(() => new PinoLogger({ level: "info", format: "json", outputs: [join(dir, "no", "a.log")] }), /ENOENT/);
});

test("logging continues on a full disk, and the lines are written once there is space", (t) => {
  const text = logged("json", (logger) => {
    const full = Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" });
    const write = t.mock.method(fs, "writeSync", () => {
      throw full;
    });
    for (const message of ["one", "two"]) logger.info(message);
    assert.equal(write.mock.callCount(), 2);
    write.mock.restore();
    logger.info("three");
  });
  assert.deepEqual(text.match(/(?<="msg":")\w+/g), ["one", "two", "three"]);
});
