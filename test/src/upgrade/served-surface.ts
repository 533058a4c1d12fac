/** Checks that the routes and metrics of a release are still served. The lists are read from the release itself. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { MethodInfo } from "@etcd-ts/proto";
import { ServerProcess } from "../harness/index.ts";
import { type Release, workingTree } from "./releases.ts";
import { expectKept, type Surface, surfaceCheck } from "./surface-check.ts";

/**
 * Throws if a gRPC method or an HTTP path that the release served is unimplemented or not found in the current build.
 */
export async function checkRoutes({ root }: Release): Promise<string> {
  const { services } = await import(pathToFileURL(join(root, "packages/proto/dist/index.js")).href);
  const methods = Object.values<Record<string, MethodInfo<unknown, unknown>>>(services).flatMap((one) =>
    Object.values(one),
  );
  const paths = [...new Set([...pathsIn(root), ...methods.flatMap(({ gatewayPaths }) => gatewayPaths)])];

  const servedBy = async (tree: string): Promise<string[]> => {
    const server = await ServerProcess.start({ binary: join(tree, "bin/etcd"), flags: ["--modules"] });
    try {
      const served = await implementedMethods(server, methods);
      for (const [side, port] of server.ports.entries()) {
        for (const path of paths) {
          const response = await fetch(`http://127.0.0.1:${port}${path}`, {
            redirect: "manual",
            signal: AbortSignal.timeout(30_000),
          });
          await response.body?.cancel();
          if (response.status !== 404) served.push(`${["client", "peer"][side]} ${path}`);
        }
      }
      return served;
    } finally {
      await server.stop();
    }
  };

  const [before, now] = await Promise.all([servedBy(root), servedBy(workingTree)]);
  assert.ok(before.includes("/etcdserverpb.KV/Put") && before.includes("client /v2/keys"), "the routes were misread");
  return `${expectKept(before, now)} routes`;
}

/** Returns every string literal of the release's server that looks like an HTTP path. */
function pathsIn(root: string): string[] {
  const literals = serverSourcesOf(root).flatMap((path) => [
    ...readFileSync(path, "utf8").matchAll(/"(\/[a-z][\w/.-]*)"/g),
  ]);
  // Skip profiles and event streams, which would keep the request open.
  return literals.map(([, path]) => path!).filter((path) => !/pprof|watch|changes/.test(path));
}

function serverSourcesOf(root: string): string[] {
  const sources = join(root, "packages/server/src");
  const names = readdirSync(sources, { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(".ts")).map((name) => join(sources, name));
}

/**
 * Calls each method with a message that cannot be decoded, which has no effect; returns the paths that are not
 * UNIMPLEMENTED.
 */
async function implementedMethods(server: ServerProcess, methods: readonly { path: string }[]): Promise<string[]> {
  const session = connect(`http://${server.endpoint}`);
  const implemented: string[] = [];
  try {
    for (const { path } of methods) {
      const call = session.request({
        ":method": "POST",
        ":path": path,
        "content-type": "application/grpc",
        te: "trailers",
      });
      call.end(Buffer.of(0, 0, 0, 0, 1, 0xff));
      const [headers] = await once(call, "response", { signal: AbortSignal.timeout(30_000) });
      if (headers["grpc-status"] !== "12") implemented.push(path);
      call.close();
    }
    return implemented;
  } finally {
    session.destroy();
  }
}

/**
 * Throws if a metric of the release is missing from the current build. A scrape finds the metrics that a member with
 * default features serves, with their types. A search of the sources adds the metric names of optional features, and of
 * events that have not occurred.
 */
export const checkMetrics = surfaceCheck("served or named metrics", metricsOf);

async function metricsOf(root: string): Promise<Surface> {
  const server = await ServerProcess.start({ binary: join(root, "bin/etcd"), flags: ["--metrics", "extensive"] });
  const page = await fetch(`http://${server.endpoint}/metrics`)
    .then((response) => response.text())
    .finally(() => server.stop());
  const served: string[] = page.match(/^# TYPE .*$/gm) ?? [];
  assert.ok(served.includes("# TYPE etcd_server_has_leader gauge"), "the metrics were misread");

  const sources = serverSourcesOf(root).filter((path) => !/\.test\.ts$|\/testing\//.test(path));
  const named = sources.flatMap(
    (path) => readFileSync(path, "utf8").match(/(?<=["`])(etcd|grpc)_[a-z_]+(?=["`])/g) ?? [],
  );
  return [...served, ...named];
}
