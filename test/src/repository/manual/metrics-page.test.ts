/**
 * Tests that docs/metrics.md, the reference of all metrics, matches the declarations in the sources from which it is
 * generated.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ServerProcess } from "../../harness/index.ts";
import { readText, repositoryRoot, trackedPaths } from "../tidy/index.ts";
import { findMetricDeclarations, type MetricDeclaration } from "./metric-declarations.ts";

const pagePath = join(repositoryRoot, "docs/metrics.md");

const head = `# Metrics

A member serves these metrics at \`/metrics\`. See [monitoring](monitoring.md#prometheus) for scraping and alert rules. This page is generated from the source.

- The metrics of an optional feature exist only while it is enabled, and some labelled series appear with their first event.
- Metrics that etcd also has keep its names, types and descriptions. \`--compat 3.4\` adds the \`etcd_debugging_mvcc_*\` names of five \`etcd_mvcc_*\` metrics.
- Ranges, puts and deletes are counted once, as in etcd 3.4. \`etcd_network_client_grpc_*_bytes_total\` counts connection bytes, whereas etcd counts message bytes.
- Key prefixes and client names are never labels, because \`/metrics\` needs no login.
- Node's standard \`process_*\` and \`nodejs_*\` metrics are also served. They replace the Go runtime metrics that are not listed here.
- The \`etcd_grpc_proxy_*\` metrics, which are always zero on a Go member, are served only by the [proxy](grpc-proxy.md).
- The response is compressed if the request accepts gzip.

| in a dashboard for Go etcd | closest equivalent |
| --- | --- |
| \`go_gc_duration_seconds\` | \`nodejs_gc_duration_seconds\`, which is a histogram |
| \`go_goroutines\` | \`nodejs_active_resources_total\` for leaks, \`nodejs_eventloop_lag_p99_seconds\` for saturation |
| \`go_info\` | \`nodejs_version_info\` |
| \`go_threads\`, \`go_sched_gomaxprocs_threads\` | \`etcd_ts_io_threads\`, plus the main thread |
| other \`go_memstats_*\` | \`nodejs_heap_size_used_bytes\`, \`nodejs_heap_size_total_bytes\`, \`nodejs_external_memory_bytes\` |
`;

/**
 * The page's section titles, each with a pattern for metric names. A metric belongs to the first section that matches.
 * Any other `etcd_NAME_…` family gets a section of its own.
 */
const sections: readonly (readonly [string, RegExp])[] = [
  ["Disk space", /^etcd_server_(quota_backend|auto_defrag|auto_disarm|early_compactions)/],
  ["Quotas and rate limits", /^etcd_server_(prefix_quota|rate_limit)/],
  ["Overload", /^etcd_server_(memory_|reads_|requests_)/],
  ["Server", /^etcd_(server|cluster|ts)_/],
  ["TLS", /^etcd_tls_/],
  ["Store", /^etcd_mvcc_/],
  ["Disk", /^etcd_(disk|snap)_/],
  ["Requests", /^(grpc|etcd_http|promhttp)_/],
  ["Process", /^(?!etcd_)/],
];

function sectionOf(name: string): string {
  const family = name.split("_")[1] ?? "";
  return sections.find(([, pattern]) => pattern.test(name))?.[0] ?? family.charAt(0).toUpperCase() + family.slice(1);
}

/** Returns the table row of a metric, with the labels of all its declarations merged. */
function rowText(name: string, all: readonly MetricDeclaration[]): string {
  const same = all.filter((metric) => metric.name === name);
  const labels = [...new Set(same.flatMap((metric) => metric.labels))].map((label) => `\`${label}\``);
  const { type, help } = same[0]!;
  return `| \`${name}\` | ${type} | ${labels.join(", ")} | ${help.replaceAll("|", "\\|")} |\n`;
}

function metricsPage(): string {
  const all = trackedPaths()
    .filter((path) => /^packages\/server\/src\/.*\.ts$/.test(path) && !/\.test\.ts$|\/testing\//.test(path))
    .flatMap((path) => findMetricDeclarations(path, readText(path) ?? ""));
  const names = [...new Set(all.map(({ name }) => name))].sort();
  const tables = [...new Set(names.map(sectionOf))].sort().map((title) => {
    const rows = names.filter((name) => sectionOf(name) === title).map((name) => rowText(name, all));
    return `\n## ${title}\n\n| metric | type | labels | description |\n| --- | --- | --- | --- |\n${rows.join("")}`;
  });
  return head + tables.join("");
}

test("docs/metrics.md matches the declared metrics; REWRITE_GOLDEN=1 regenerates it", () => {
  const page = metricsPage();
  if (process.env["REWRITE_GOLDEN"] === "1") writeFileSync(pagePath, page);
  assert.equal(readFileSync(pagePath, "utf8"), page);
});

test("docs/metrics.md has every metric that a real member serves, with its type, except process_* and nodejs_*", async (t) => {
  const flags = ["--enable-v2", "--metrics", "extensive"];
  const server = await ServerProcess.start({ binary: join(repositoryRoot, "bin/etcd"), flags });
  t.after(() => server.stop());
  const text = await (await fetch(`http://${server.endpoint}/metrics`)).text();
  const served = [...text.matchAll(/^# TYPE (?!process_|nodejs_)(\w+) (\w+)$/gm)];
  assert.ok(served.length > 100, `${served.length} metrics`);
  const page = readFileSync(pagePath, "utf8");
  const missing = served.filter(([, name, type]) => !page.includes(`| \`${name}\` | ${type} |`));
  assert.deepEqual(
    missing.map(([line]) => line),
    [],
  );
});

test("findMetricDeclarations() throws with the file and line if it cannot statically evaluate a metric's name", () => {
  const source = `import { name } from "./names.ts";\nmetrics.counter({ name, help: "Calls." });`;
  assert.throws(() => findMetricDeclarations("calls.ts", source), /calls\.ts:2: cannot evaluate `name`/);
});

test("a member serves every nodejs_* metric that docs/metrics.md names as a replacement for a Go metric", async (t) => {
  const server = await ServerProcess.start({ binary: join(repositoryRoot, "bin/etcd") });
  t.after(() => server.stop());

  const text = await (await fetch(`http://${server.endpoint}/metrics`)).text();
  for (const name of head.match(/nodejs_\w+/g)!) assert.ok(text.includes(`# TYPE ${name} `), name);
});
