/** Tests the option `openTelemetry` with a fake API. The suite `service` uses the real one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { OpenTelemetry } from "@etcd-ts/client";
import { EtcdServer } from "./index.ts";

test("each request gets a span with its status, and without its key", async () => {
  const ended: object[] = [];
  const startSpan = (name: string, options: object) => {
    const span: Record<string, unknown> = { name, hasKey: JSON.stringify(options).includes("secret") };
    return {
      setAttribute: (_: string, code: number) => Object.assign(span, { code }),
      setStatus: (status: object) => Object.assign(span, { status }),
      end: () => void ended.push(span),
    };
  };
  const openTelemetry: OpenTelemetry = {
    context: { active() {} },
    propagation: { inject() {} },
    trace: { setSpan() {}, getTracer: () => ({ startSpan }) },
  };

  await using server = await EtcdServer.start();
  const client = server.client({ openTelemetry });
  await client.put("secret", "1");
  await assert.rejects(client.get(""), { code: "emptyKey" });

  const status = { code: 2, message: "etcdserver: key is not provided" };
  assert.deepEqual(ended, [
    { name: "etcdserverpb.KV/Put", hasKey: false, code: 0 },
    { name: "etcdserverpb.KV/Range", hasKey: false, code: 3, status },
  ]);
});
