/**
 * `npm run suite -- service [--ticks N]`: installs the example applications with the tarball of `npm pack`, runs their
 * tests, and runs them as three processes through deploys and faults. A tick is one second.
 */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createProject, type Project, run } from "../../deployment/installed/index.ts";
import {
  binFolder,
  type CheckContext,
  defineSuite,
  eventually,
  PostgresProcess,
  ProcessCluster,
  type Resources,
} from "../../harness/index.ts";
import { missedIn, repeated, ticksOf } from "./history.ts";
import { Instance } from "./instance.ts";
import { checkNextJs } from "./next-js.ts";
import { Ordeal, startThree } from "./ordeal.ts";
import { checkTracing } from "./tracing.ts";

const ordealTimeoutMs = 30 * 60_000;

/** Runs the suite of the example applications, and returns the exit code. */
export const main = defineSuite({
  name: "service",
  options: { ticks: 300 },
  concurrency: 2,
  checks({ options, fixture }) {
    const tarball = fixture(pack);
    const service = fixture(async ({ dir }) => install("service", { dir, tarball: await tarball(), omitsDev: true }));
    const tested = fixture(async ({ dir }) => install("service", { dir, tarball: await tarball(), omitsDev: false }));
    const ordeal = { needs: ["faketime"], timeoutMs: ordealTimeoutMs };

    return [
      ...["vitest", "jest"].map((framework) => ({
        name: `tests under ${framework}`,
        isExclusive: true,
        run: async () => void (await run(await tested(), ["npm", "run", `test:${framework}`])),
      })),
      {
        name: "rate limit stores",
        async run({ dir }) {
          await run(await install("rate-limit", { dir, tarball: await tarball(), omitsDev: false }), ["npm", "test"]);
        },
      },
      { name: "OpenTelemetry", run: async (t) => checkTracing(t, await tarball()) },
      { name: "ticks on PostgreSQL", ...ordeal, run: async (t) => onPostgres(t, await service(), options.ticks) },
      { name: "ticks on Raft", ...ordeal, run: async (t) => onRaft(t, await service(), options.ticks) },
      { name: "NestJS", needs: ["faketime"], isExclusive: true, run: async (t) => checkNest(t, await tarball()) },
      {
        name: "Next.js",
        isOnDemand: true,
        timeoutMs: ordealTimeoutMs,
        run: async (t) => checkNextJs(t, await tarball()),
      },
    ];
  },
});

async function pack({ dir }: Resources): Promise<string> {
  const project = await createProject(join(dir, "pack"));
  const printed = await run(project, ["npm", "pack", "--ignore-scripts", "--json", dirname(binFolder)]);
  const [{ filename }] = JSON.parse(printed.slice(printed.search(/^\[/m))) as [{ filename: string }];
  return join(project.folder, filename);
}

async function install(
  example: string,
  { dir, tarball, omitsDev }: { dir: string; tarball: string; omitsDev: boolean },
): Promise<Project> {
  const project = await createProject(join(dir, example));
  cpSync(join(dirname(binFolder), "examples", example), project.folder, { recursive: true });
  await run(project, [
    "npm",
    "install",
    "--no-audit",
    "--ignore-scripts",
    ...(omitsDev ? ["--omit=dev"] : []),
    tarball,
  ]);
  return project;
}

async function onPostgres({ defer, print }: CheckContext, { folder }: Project, tickCount: number): Promise<string> {
  const postgres = await PostgresProcess.start();
  defer(() => postgres.stop());

  const restartStore = async (whileDown: () => Promise<void>) => {
    await postgres.crash();
    await whileDown();
    await postgres.restart();
  };
  const env = { DATABASE_URL: postgres.url() };
  return Ordeal.run({ script: join(folder, "main.js"), env, tickCount, print, restartStore });
}

async function onRaft({ defer, print }: CheckContext, { folder }: Project, tickCount: number): Promise<string> {
  const cluster = await ProcessCluster.start(3, { binary: join(folder, "node_modules/etcd-ts/bin/etcd") });
  defer(() => cluster.stop());

  const restartStore = async (whileDown: () => Promise<void>) => {
    await cluster.kill();
    await whileDown();
    await cluster.runAll();
  };
  const env = { ETCD_ENDPOINTS: cluster.endpoints };
  return Ordeal.run({ script: join(folder, "main.js"), env, tickCount, print, restartStore });
}

/** Checks that a rolling deploy of the NestJS example runs every tick once. */
async function checkNest({ dir, defer }: CheckContext, tarball: string): Promise<string> {
  const project = await install("nestjs", { dir, tarball, omitsDev: false });
  await run(project, ["npm", "run", "build"]);
  const postgres = await PostgresProcess.start();
  defer(() => postgres.stop());

  const all = await startThree({ script: join(project.folder, "dist/main.js"), env: { DATABASE_URL: postgres.url() } });
  const ticks = () => ticksOf(all.flatMap(({ events }) => events));
  const fromMs = Date.now() + 2_000;
  for (const instance of [...all]) {
    await sleep(3_000);
    await instance.program.kill("SIGTERM");
    assert.equal(instance.program.stderr, "");
    all.push(await Instance.start(instance.options));
  }

  const toMs = Date.now();
  await eventually("the slowest clock has passed", async () => ticks().find((tick) => tick > toMs + 4_000));
  assert.deepEqual([repeated(ticks()), missedIn(ticks(), { fromMs, toMs })], [[], []]);
  return `${ticks().length} ticks, none twice or missed`;
}
