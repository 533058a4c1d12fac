/** Checks the client's spans with the real OpenTelemetry SDK, and that their context reaches the server. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createProject, run } from "../../deployment/installed/index.ts";
import type { CheckContext } from "../../harness/index.ts";

const program = `
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http2";
import * as openTelemetry from "@opentelemetry/api";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { EtcdClient } from "etcd-ts";

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();

let traceparent;
const server = createServer().on("stream", (stream, headers) => {
  traceparent = headers.traceparent ?? traceparent;
  stream.respond({ "content-type": "application/grpc", "grpc-status": "7" }, { endStream: true });
});
await once(server.listen(0, "127.0.0.1").unref(), "listening");

const client = new EtcdClient({ endpoints: "127.0.0.1:" + server.address().port, openTelemetry });
await openTelemetry.trace.getTracer("app").startActiveSpan("request", async (span) => {
  await assert.rejects(client.get("a"), { grpc: 7 });
  span.end();
});
await client.close();

const [call, request] = exporter.getFinishedSpans();
const { traceId, spanId } = call.spanContext();
assert.deepEqual(
  [call.kind, call.status.code, call.parentSpanContext.spanId, traceparent],
  [openTelemetry.SpanKind.CLIENT, openTelemetry.SpanStatusCode.ERROR, request.spanContext().spanId, \`00-\${traceId}-\${spanId}-01\`],
);
`;

/** Installs the SDK and the package, and runs a program that asserts on the spans. */
export async function checkTracing({ dir }: CheckContext, tarball: string): Promise<void> {
  const project = await createProject(join(dir, "tracing"));
  const packages = [tarball, "@opentelemetry/api@1", "@opentelemetry/sdk-trace-node@2"];
  await run(project, ["npm", "install", "--no-audit", "--ignore-scripts", ...packages]);

  writeFileSync(join(project.folder, "main.mjs"), program);
  await run(project, ["node", "main.mjs"]);
}
