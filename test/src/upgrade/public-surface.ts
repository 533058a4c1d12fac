/** Checks that what a release offered still exists: exports, flags, commands, routes and metrics. The lists are read from the release itself. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type { MethodInfo } from "@etcd-ts/proto";
import ts from "typescript";
import { type Message, ServerProcess } from "../harness/index.ts";
import { type Release, workingTree } from "./releases.ts";

const runFile = promisify(execFile);
const load = (path: string): Promise<Message> => import(pathToFileURL(path).href);

/** Throws when an entry point, an exported name or type, or a method of an exported class is gone. */
export async function checkExports({ root }: Release): Promise<string> {
  const [before, now] = [await exportsOf(root), new Set(await exportsOf(workingTree))];
  assert.deepEqual(
    before.filter((name) => !now.has(name)),
    [],
  );
  return `${before.length} names`;
}

async function exportsOf(root: string): Promise<string[]> {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  // The first release had these libraries as workspace packages only.
  const entries: Record<string, { default?: string; types?: string | { default: string } }> =
    exports ??
    Object.fromEntries(
      ["raft", "wire", "proto"].map((name) => [`./${name}`, { default: `packages/${name}/dist/index.js` }]),
    );
  const names: string[] = [];
  for (const [entry, { default: file, types }] of Object.entries(entries)) {
    if (file === undefined) continue;
    const declarations = typeof types === "object" ? types.default : types;
    for (const name of declarations === undefined ? [] : declaredIn(join(root, declarations)))
      names.push(`${entry} type ${name}`);
    for (const [name, value] of Object.entries<Message>(await load(join(root, file)))) {
      // The internal entry point is not a public API (ADR 0025), so the members of its classes may change.
      const isPublic = !entry.startsWith("./internal/");
      const members = isPublic && typeof value === "function" ? [value, value.prototype ?? {}] : [];
      const suffixes = ["", ...members.flatMap((one) => Object.getOwnPropertyNames(one).map((key) => `.${key}`))];
      names.push(...suffixes.map((suffix) => `${entry} ${name}${suffix}`));
    }
  }
  return names;
}

/** Returns the names that a declaration file exports. */
function declaredIn(path: string): string[] {
  const program = ts.createProgram([path], { noLib: true, types: [], module: ts.ModuleKind.NodeNext });
  const checker = program.getTypeChecker();
  return checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(path)!)!).map(({ name }) => name);
}

/** Throws when a flag or a subcommand is gone from the help of any command. */
export async function checkFlags({ root }: Release): Promise<string> {
  const pending = [
    ["etcd"],
    ["etcd", "gateway"],
    ["etcd", "grpc-proxy"],
    ["etcdctl"],
    ["etcdctl", "options"],
    ["etcdutl"],
  ];
  let count = 0;
  for (const [program = "", ...words] of pending) {
    // The first release had the server alone.
    if (!existsSync(join(root, "bin/etcdctl")) && (program !== "etcd" || words.length > 0)) continue;
    const args = words[0] === "options" ? words : [...words, "--help"];
    const helpOf = async (tree: string) => (await runFile(join(tree, "bin", program), args)).stdout;
    const [before, now] = await Promise.all([helpOf(root), helpOf(workingTree)]);
    const offered = [...flagsIn(before), ...commandsIn(before)];
    const remaining = new Set([...flagsIn(now), ...commandsIn(now)]);
    assert.deepEqual(
      offered.filter((name) => !remaining.has(name)),
      [],
      `gone from ${program} ${words.join(" ")}`,
    );
    count += offered.length;
    const below = commandsIn(before).filter((name) => !["help", "options", "completion"].includes(name));
    pending.push(...below.map((name) => [program, ...words, name]));
  }
  assert.ok(count > 50, `the help was misread: it lists only ${count} flags`);
  return `${count} flags and commands`;
}

function flagsIn(help: string): string[] {
  return Array.from(help.matchAll(/^ +(?:(-\w), )?(--?[\w-]+)/gm)).flatMap(([, short, long]) =>
    short ? [short, long!] : [long!],
  );
}

function commandsIn(help: string): string[] {
  const sections = help.split("\n\n").filter((section) => /^[\w -]*commands:?\n/i.test(section));
  return sections.flatMap((section) => Array.from(section.matchAll(/^ {2}([a-z-]+) /gm), ([, name]) => name!));
}

/** Throws when a gRPC method or an HTTP path that the release served is now unimplemented or not found. */
export async function checkRoutes({ root }: Release): Promise<string> {
  const { services } = await load(join(root, "packages/proto/dist/index.js"));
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
  assert.deepEqual(
    before.filter((route) => !now.includes(route)),
    [],
  );
  return `${before.length} routes`;
}

/** Returns every string literal of the release's server that looks like an HTTP path. */
function pathsIn(root: string): string[] {
  const literals = serverSourcesOf(root).flatMap((path) => [
    ...readFileSync(path, "utf8").matchAll(/"(\/[a-z][\w/.-]*)"/g),
  ]);
  // Profiles and event streams do not end soon.
  return literals.map(([, path]) => path!).filter((path) => !/pprof|watch|changes/.test(path));
}

function serverSourcesOf(root: string): string[] {
  const sources = join(root, "packages/server/src");
  const names = readdirSync(sources, { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(".ts")).map((name) => join(sources, name));
}

/** Calls each method with a message that cannot be decoded, which has no effect; returns the paths that are not UNIMPLEMENTED. */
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
 * Throws when a metric of the release is gone. A scrape shows that a plain member still serves its metrics, with the same types. Names in
 * the sources add those of optional features, and of events that have not occurred.
 */
export async function checkMetrics({ root }: Release): Promise<string> {
  const metricsOf = async (tree: string): Promise<Set<string>> => {
    const server = await ServerProcess.start({ binary: join(tree, "bin/etcd"), flags: ["--metrics", "extensive"] });
    const page = await fetch(`http://${server.endpoint}/metrics`)
      .then((response) => response.text())
      .finally(() => server.stop());
    const sources = serverSourcesOf(tree).filter((path) => !/\.test\.ts$|\/testing\//.test(path));
    const named = sources.flatMap(
      (path) => readFileSync(path, "utf8").match(/(?<=["`])(etcd|grpc)_[a-z_]+(?=["`])/g) ?? [],
    );
    return new Set([...(page.match(/^# TYPE .*$/gm) ?? []), ...named]);
  };
  const [before, now] = await Promise.all([metricsOf(root), metricsOf(workingTree)]);
  assert.ok(before.has("# TYPE etcd_server_has_leader gauge"), "the metrics were misread");
  assert.deepEqual(
    [...before].filter((metric) => !now.has(metric)),
    [],
  );
  return `${before.size} served or named metrics`;
}
