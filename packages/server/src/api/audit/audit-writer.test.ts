import assert from "node:assert/strict";
import { test } from "node:test";
import { type AuditSink, silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { type AuditFailurePolicy, AuditWriter } from "./audit-writer.ts";

function createWriter(onFailure: AuditFailurePolicy) {
  const disk = { isFull: false, writes: [] as string[], queue: "" };
  const sink: AuditSink = {
    append(lines) {
      disk.queue += lines;
      sink.retry();
    },
    retry() {
      if (disk.isFull) return;
      disk.writes.push(disk.queue);
      disk.queue = "";
    },
    get queuedBytes() {
      return disk.queue.length;
    },
    failure: "ENOSPC",
    files: () => undefined,
    close() {},
  };
  const clock = new FakeClock();
  const metrics = new RecordedMetrics();
  const pass = async (ms: number) => {
    for (let passed = 0; passed <= ms; passed++) {
      for (let i = 0; i < 10; i++) await Promise.resolve();
      clock.advance(1);
    }
  };
  return { disk, metrics, pass, writer: new AuditWriter({ sink, onFailure, clock, metrics, log: silentLogger }) };
}

test("audit lines that are added together go into one write, which completes before add() resolves", async () => {
  const { disk, writer } = createWriter("refuse");
  const seen = await Promise.all(["a\n", "b\n"].map((line) => writer.add(line).then(() => [...disk.writes])));
  assert.deepEqual(seen, [["a\nb\n"], ["a\nb\n"]]);
});

test("a disk that is full for 100 ms delays the response, but does not fail the request", async () => {
  const { disk, writer, pass } = createWriter("refuse");
  disk.isFull = true;
  const response = writer.add("a\n").then((refusal) => [refusal, ...disk.writes]);
  await pass(100);
  disk.isFull = false;
  await pass(10);
  assert.deepEqual(await response, [undefined, "a\n"]);
});

test("with the refuse policy, a request fails if its audit line cannot be written, later requests are rejected, and no line is lost", async () => {
  const { disk, writer, metrics, pass } = createWriter("refuse");
  disk.isFull = true;
  const response = writer.add("a\n");
  await pass(1_100);
  assert.match((await response)?.message ?? "", /may have taken effect/);
  assert.match(writer.refusal?.message ?? "", /cannot write its audit log/);
  assert.equal(metrics.value("etcd_audit_log_failing"), 1);
  disk.isFull = false;
  await pass(300);
  assert.deepEqual([writer.refusal, disk.writes], [undefined, ["a\n"]]);
});

test("with the continue policy, requests succeed on a full disk, and lines that overflow the queue count as dropped", async () => {
  const { disk, writer, metrics, pass } = createWriter("continue");
  disk.isFull = true;
  for (const line of ["x".repeat(16 * 1024 * 1024), "lost\n"]) assert.equal(await writer.add(line), undefined);
  await pass(1_100);
  assert.deepEqual([writer.refusal, metrics.value("etcd_audit_lines_dropped_total")], [undefined, 1]);
});
