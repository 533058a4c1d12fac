import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcServer, streamPair } from "@etcd-ts/wire";
import { type Logger, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { encodeSpans, exportPath, type Span, spanKinds } from "./otlp.ts";
import { SpanExporter } from "./span-exporter.ts";

const resource = { "service.name": "etcd" };
const span: Span = {
  traceId: new Uint8Array(16).fill(1),
  spanId: new Uint8Array(8).fill(2),
  parentId: new Uint8Array(0),
  name: "put",
  scope: "s",
  kind: spanKinds.internal,
  startMs: 1.5,
  endMs: 2,
  attributes: { key: "a", rev: -1, is_physical: true },
  error: "why",
};

test("spans are encoded in the OTLP format", () => {
  const fields = [
    "0a9401", // one ResourceSpans
    "0a18 0a16 0a0c 736572766963652e6e616d65 1206 0a04 65746364", // resource: service.name is etcd
    "1278 0a03 0a01 73", // ScopeSpans of the scope "s"
    "1271 0a10 01010101010101010101010101010101 1208 0202020202020202 2a03 707574 3001", // ids, name, kind
    "39 60e3160000000000 41 80841e0000000000", // 1,500,000 ns and 2,000,000 ns
    "4a0a 0a03 6b6579 1203 0a01 61", // key is "a"
    "4a12 0a03 726576 120b 18 ffffffffffffffffff01", // rev is -1
    "4a11 0a0b 69735f706879736963616c 1202 1001", // is_physical is true
    "7a07 1203 776879 1802", // status
  ];
  const encoded = Buffer.from(encodeSpans(resource, [span])).toString("hex");
  assert.equal(encoded, fields.join("").replaceAll(" ", ""));
});

async function settle(clock: FakeClock): Promise<void> {
  for (let turn = 0; turn < 20; turn++) {
    clock.runTurn();
    await Promise.resolve();
  }
}

function fixture({ isAway = false, log = silentLogger as Logger } = {}) {
  const clock = new FakeClock();
  const received: Uint8Array[] = [];
  let triesCount = 0;
  const server = new GrpcServer({ clock });
  server.unary(exportPath, (call) => {
    received.push(call.message.slice());
    call.reply(new Uint8Array(0));
  });
  const connect = async () => {
    triesCount++;
    if (isAway) throw new Error("nobody listens");
    const [near, far] = streamPair(clock);
    server.accept(far);
    return near;
  };
  const exporter = new SpanExporter({ clock, log, authority: "c:1", connect, resource });
  return { clock, received, exporter, tries: () => triesCount };
}

test("spans are buffered, and exported in one batch after 5 s", async () => {
  const { clock, received, exporter } = fixture();
  exporter.add(span);
  exporter.add(span);
  await settle(clock);
  assert.equal(received.length, 0);
  clock.advance(5000);
  await settle(clock);
  assert.deepEqual(received, [encodeSpans(resource, [span, span])]);
});

test("an unreachable collector is logged once and retried once per 5 s, even if the span buffer is full", async () => {
  const lines: string[] = [];
  const { clock, exporter, tries } = fixture({
    isAway: true,
    log: { ...silentLogger, warn: (text) => void lines.push(text) },
  });
  for (let n = 0; n < 3000; n++) exporter.add(span);
  assert.equal(exporter.hasRoom, false);
  await settle(clock);
  for (let n = 0; n < 4; n++) {
    const before = tries();
    for (let m = 0; m < 3000; m++) exporter.add(span);
    await settle(clock);
    clock.advance(5000);
    await settle(clock);
    assert.equal(tries() - before, 1);
  }
  assert.deepEqual(lines, ["failed to send traces to the collector (logged once per outage)"]);
  await exporter.close();
});
