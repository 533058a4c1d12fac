/**
 * Runs the members of the compose file as local processes, plus a replica cluster and a journal server. Scrapes all
 * with a real Prometheus, runs every query of the Grafana dashboard, and reads the metrics that the alert rules use.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { eventually, freePorts, type Message, PostgresProcess } from "../../harness/index.ts";
import { deployDir, imagePath, output, Service } from "./programs.ts";

const rules = join(deployDir, "prometheus/alerts.yml");
/** Metrics that appear only after the first failure of the kind that they count. */
const failureMetrics = ["etcd_network_disconnected_peers_total"];
/** The prefix of the metrics that need TLS. `provision/second-year.test.ts` reads those from a member. */
const tlsPrefix = "etcd_tls_";

/** Checks the alert rules and the Grafana dashboard against clusters under load. */
export async function checkMonitoring(dir: string): Promise<void> {
  await output(["promtool", "test", "rules", join(deployDir, "prometheus/alerts.test.yml")]);
  const [port, replicaPort, replicaPeerPort, journalPort, ...memberPorts] = await freePorts(10);
  const replica = `127.0.0.1:${replicaPort}`;
  const journal = `127.0.0.1:${journalPort}`;
  const members = memberPorts.slice(0, 3).map((one) => `127.0.0.1:${one}`);
  const archive = pathToFileURL(join(dir, "archive")).href;
  const postgres = await PostgresProcess.start();
  const services: Service[] = [];
  try {
    const serve = (name: string, address: string, ...flags: string[]) => {
      const urls = ["listen", "advertise"].map((kind) => `--${kind}-client-urls=http://${address}`);
      return new Service(["etcd", `--data-dir=${join(dir, name)}`, ...urls, ...flags]);
    };
    services.push(
      ...(await startComposeMembers(dir, { ports: memberPorts, archive })),
      serve("replica", replica, `--replica-of=${archive}`, `--listen-peer-urls=http://127.0.0.1:${replicaPeerPort}`),
      serve("journal", journal, `--journal-url=${postgres.url()}`),
      startPrometheus(dir, {
        port: port!,
        jobs: { etcd: members, "etcd-replica": [replica], "etcd-journal": [journal] },
      }),
    );
    for (const query of queries()) {
      const check = async () => {
        for (const endpoints of [members.join(), journal])
          await output(["etcdctl", `--endpoints=${endpoints}`, "put", "key", "value"], { env: { PATH: imagePath } });
        return hasData(port!, query);
      };
      if (!(await hasData(port!, query).catch(() => false))) await eventually(`${query} returns data`, check, 120_000);
    }
  } catch (error) {
    for (const { log } of services) console.error(log.slice(-1_500));
    throw error;
  } finally {
    await Promise.all(services.map((service) => service.stop("SIGKILL")));
    await postgres.stop();
  }
}

/** Starts Prometheus with the alert rules. `jobs` maps each job name to its scrape targets. */
function startPrometheus(dir: string, { port, jobs }: { port: number; jobs: Record<string, string[]> }): Service {
  const config = {
    global: { scrape_interval: "1s" },
    rule_files: [rules],
    scrape_configs: Object.entries(jobs).map(([name, targets]) => ({ job_name: name, static_configs: [{ targets }] })),
  };
  writeFileSync(join(dir, "prometheus.yml"), JSON.stringify(config));
  const files = [`--config.file=${join(dir, "prometheus.yml")}`, `--storage.tsdb.path=${join(dir, "tsdb")}`];
  return new Service(["prometheus", ...files, `--web.listen-address=127.0.0.1:${port}`]);
}

/** Returns true if a Prometheus query returns a finite number, and otherwise undefined. */
async function hasData(port: number, query: string): Promise<true | undefined> {
  const response = await fetch(`http://127.0.0.1:${port}/api/v1/query?${new URLSearchParams({ query })}`);
  const { data, error } = (await response.json()) as Message;
  assert.equal(error, undefined);
  return data.result.some(({ value }: Message) => Number.isFinite(Number(value[1]))) || undefined;
}

/**
 * Returns the queries of the dashboard with its variables filled in, and the metrics of the alert rules except
 * `failureMetrics`.
 */
function queries(): string[] {
  const { panels, templating } = JSON.parse(readFileSync(join(deployDir, "grafana/dashboard.json"), "utf8"));
  const expressions: string[] = panels.flatMap(({ targets = [] }: Message) => targets.map(({ expr }: Message) => expr));
  assert.ok(expressions.length > 20);
  const [, jobsFrom = ""] = /label_values\((\w+), job\)/.exec(templating.list[1].query) ?? [];
  const metrics = readFileSync(rules, "utf8").match(/\b(etcd|process)_\w+/g) ?? [];
  return [
    ...expressions.map((expression) => expression.replaceAll("$job", "etcd.*").replaceAll("$__rate_interval", "1m")),
    jobsFrom,
    ...metrics.filter((metric) => !failureMetrics.includes(metric) && !metric.startsWith(tlsPrefix)),
  ];
}

/**
 * Starts the compose file's three services as local processes, as `docker-compose config` resolves them, with backup
 * and the audit log enabled. `ports` lists the client ports first.
 */
async function startComposeMembers(
  dir: string,
  { ports, archive }: { ports: readonly number[]; archive: string },
): Promise<Service[]> {
  const resolved = await output([
    "docker-compose",
    "-f",
    join(deployDir, "docker/compose.yaml"),
    "config",
    "--format",
    "json",
  ]);
  return Object.entries<Message>(JSON.parse(resolved).services).map(([name, { command, environment }]) => {
    const localize = (text: string) =>
      text
        .replaceAll("0.0.0.0", name)
        .replaceAll(
          /etcd-(\d):(2379|2380)/g,
          (_, n, port) => `127.0.0.1:${ports[Number(n) - 1 + (port === "2379" ? 0 : 3)]}`,
        )
        .replace("/var/lib/etcd", join(dir, name));
    const env = Object.fromEntries(Object.entries<string>(environment).map(([key, value]) => [key, localize(value)]));
    const features = [`--backup-url=${archive}`, `--audit-log=${join(dir, `${name}.audit`)}`];
    return new Service(["etcd", ...command.map(localize), ...features], { env });
  });
}
