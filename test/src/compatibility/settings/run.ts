/**
 * Starts Go etcd 3.7 (`--go BINARY`) with `--count` generated configurations, from `--seed` on. Whenever it becomes
 * healthy, etcd-ts must become healthy with the same configuration, or fail with an error that docs/migration.md lists.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { bin, defineSuite, EtcdProcess, freePorts, type Resources, ServerProcess } from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { type Configuration, generateConfiguration } from "./generate-configuration.ts";

const startTimeoutMs = 40_000;
const attemptsMax = 20;
const pollMs = 150;

/** The folder with the certificates, and the port of the member that proxies and gateways forward to. */
interface Surroundings {
  readonly dir: string;
  readonly memberPort: number;
}

/** Runs the settings suite, and returns the exit code. */
export const main = defineSuite({
  name: "settings",
  options: { go: process.env["ETCD_TS_PEER"] ?? "etcd", seed: 0, count: 500 },
  concurrency: 3,
  checks: ({ options: { go, seed, count }, fixture }) => {
    const surroundings = fixture(openSurroundings);

    return Array.from({ length: count }, (_, offset) => ({
      name: `seed ${seed + offset}`,
      needs: [go, "openssl"],
      run: async () => checkSeed(seed + offset, { go, ...(await surroundings()) }),
    }));
  },
});

async function openSurroundings({ dir, defer }: Resources): Promise<Surroundings> {
  await makeCa(dir, "ca");
  await makeCert(dir, "member", "ca");

  const member = await ServerProcess.start({ binary: bin("etcd") });
  defer(() => member.stop());
  return { dir, memberPort: member.ports[0] };
}

/**
 * Generates configurations until Go etcd starts with one, so that every seed yields a configuration to test etcd-ts
 * with.
 */
async function checkSeed(seed: number, surroundings: Surroundings & { go: string }): Promise<string> {
  const ports = await freePorts(3);

  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const outcome = await compare(generateConfiguration(seed, attempt), { ...surroundings, ports });
    if (outcome !== undefined) return outcome;
  }
  assert.fail(`Go etcd started with none of ${attemptsMax} configurations`);
}

/**
 * Starts Go etcd, then etcd-ts, and describes the outcome. Returns undefined if Go etcd fails; throws on an
 * undocumented difference.
 */
async function compare(
  template: Configuration,
  { go, dir, memberPort, ports }: Surroundings & { go: string; ports: readonly number[] },
): Promise<string | undefined> {
  const [port = 0, peer, spare] = ports;
  const values: Record<string, unknown> = { $CLIENT: port, $PEER: peer, $SPARE: spare, $MEMBER: memberPort };
  const json = JSON.stringify(template).replaceAll(/\$[A-Z]+/g, (name) => String(values[name]));
  const start = { ...(JSON.parse(json) as Configuration), dir, port };

  if ((await failureOf(go, start)) !== undefined) return undefined;
  const failure = await failureOf(bin("etcd"), start);
  if (failure === undefined) return "both start";

  const listed = listedErrors().find((error) => failure.includes(error));
  assert.ok(listed !== undefined, `only Go etcd starts with ${json}\n${failure}`);
  return `listed difference: ${listed}`;
}

/** Returns the documented error messages: the texts in italics in the table of differences in docs/migration.md. */
function listedErrors(): string[] {
  const manual = readFileSync(new URL("../../../../docs/migration.md", import.meta.url), "utf8");
  const section = manual.split(/^#+ /m).find((text) => text.startsWith("Settings that Go etcd accepts")) ?? "";
  return [...section.matchAll(/ \*([^*|]+)\*/g)].map(([, error]) => error!);
}

/**
 * Starts a program with a configuration. Returns its output if it does not become healthy or a timer overflows, and
 * otherwise undefined.
 */
async function failureOf(
  binary: string,
  { args, env, file = "", dir, port }: Configuration & { dir: string; port: number },
): Promise<string | undefined> {
  const cwd = mkdtempSync(join(dir, "run-"));
  writeFileSync(join(cwd, "etcd.yml"), file);
  const etcd = new EtcdProcess(args, { binary, env, cwd, outputLengthMax: 65_536 });

  try {
    for (const endMs = performance.now() + startTimeoutMs; etcd.alive && performance.now() < endMs; ) {
      await sleep(pollMs);
      if (await isHealthy(port)) return etcd.output.includes("TimeoutOverflowWarning") ? etcd.output : undefined;
    }
    return etcd.output.split("Usage:")[0];
  } finally {
    await etcd.kill();
    rmSync(cwd, { recursive: true, force: true });
  }
}

async function isHealthy(port: number): Promise<boolean> {
  try {
    const response = await fetch(`http://127.0.0.1:${port}/health`, { signal: AbortSignal.timeout(5_000) });
    return (await response.text()).includes('"health":"true"');
  } catch {
    return false;
  }
}
