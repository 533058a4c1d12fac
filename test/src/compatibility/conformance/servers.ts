/** Starts single-member servers with the same configuration as the servers that the recordings were made on. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bin, EtcdProcess, freePorts, ServerProcess } from "../../harness/index.ts";
import { Exchange } from "./exchange.ts";
import type { GrpcScenario } from "./grpc/scenario.ts";
import { storeIndex } from "./http/play.ts";
import type { Dialect, HttpScenario, Target } from "./http/scenario.ts";
import { pause } from "./wait-until.ts";

/** The program to start, and its additional flags. */
export interface Launch {
  /** Path of the server binary. Default: etcd-ts, with `--compat` for the recorded release. */
  readonly binary?: string | undefined;
  readonly flags?: readonly string[] | undefined;
}

/** A running server. Disposal stops it and removes its data. */
export interface Started extends AsyncDisposable {
  readonly program: EtcdProcess;
}

const startTimeoutMs = 60_000;
const memberName = "golden0";

/** Starts a server on which the v3 scenarios can be played. */
export async function startGrpcServer(
  scenarios: readonly GrpcScenario[],
  { binary, flags = [] }: Launch = {},
): Promise<Started & { endpoint: string }> {
  const needsProgress = scenarios.some(({ tags }) => tags?.includes("needs:progress-1s"));
  const program = await ServerProcess.start({
    binary: binary ?? bin("etcd"),
    startTimeoutMs,
    flags: [
      ...(binary === undefined ? ["--compat", "3.4"] : []),
      ...(needsProgress ? ["--experimental-watch-progress-notify-interval=1s"] : []),
      "--enable-v2=false",
      ...flags,
    ],
  });

  return { program, endpoint: program.endpoint, [Symbol.asyncDispose]: async () => void (await program.stop()) };
}

/**
 * Starts a server for the HTTP scenarios of a dialect. It does not use `ServerProcess`, which cannot produce the flags
 * of the old releases.
 */
export async function startHttpServer(
  dialect: Dialect,
  { binary, flags = [] }: Launch = {},
): Promise<Started & Target> {
  const [clientPort, peerPort] = await freePorts(2);
  const target = {
    dialect,
    name: memberName,
    url: `http://127.0.0.1:${clientPort}`,
    peer: `http://127.0.0.1:${peerPort}`,
  };
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-conformance-"));

  const compat = binary === undefined ? ["--compat", dialect] : [];
  const program = new EtcdProcess([...compat, ...recordedFlags(target, dataDir), ...flags], {
    binary: binary ?? bin("etcd"),
    env: process.env,
    outputLengthMax: 16_384,
  });
  const stop = async (): Promise<void> => {
    await program.kill();
    rmSync(dataDir, { recursive: true, force: true });
  };

  const deadlineMs = performance.now() + startTimeoutMs;
  while (program.alive && performance.now() < deadlineMs) {
    if (await isSettled(target)) return { ...target, program, [Symbol.asyncDispose]: stop };
    await pause(100);
  }

  await stop();
  throw new Error(`${binary ?? "etcd"} did not start: ${program.output}`);
}

/**
 * Returns the server flags that a scenario needs in a dialect: its `args` split at unquoted whitespace, with the quotes
 * removed.
 */
export function scenarioFlags({ args }: HttpScenario, dialect: Dialect): string[] {
  const words = args?.[dialect]?.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return words.map((word) => word.replace(/(["'])(.*?)\1/g, "$2"));
}

function recordedFlags(target: Target, dataDir: string): string[] {
  const { name, url, peer } = target;

  switch (target.dialect) {
    case "0.2":
      return ["-d", dataDir, "-n", name, "-c", new URL(url).host, "-s", new URL(peer).host];
    case "0.3":
    case "0.4":
      return ["-data-dir", dataDir, "-name", name, "-addr", new URL(url).host, "-peer-addr", new URL(peer).host];
    case "2.3":
      return [
        ["-data-dir", dataDir, "-name", name, "-initial-cluster", `${name}=${peer}`],
        ["-listen-client-urls", url, "-advertise-client-urls", url],
        ["-listen-peer-urls", peer, "-initial-advertise-peer-urls", peer],
      ].flat();
    case "3.4":
      // Pass `--cors=*`, because etcd 3.4 allows every origin by default, and etcd-ts does not.
      return [...recordedFlags({ ...target, dialect: "2.3" }, dataDir), "--enable-v2", "--cors=*"];
  }
}

/**
 * Returns whether the server has finished the writes that it makes at bootstrap. If they happened during a scenario,
 * they would shift its v2 indexes.
 */
async function isSettled(target: Target): Promise<boolean> {
  const get = (path: string) => new Exchange(target.url, { method: "GET", path }).finish(2000);

  const version = await get("/version");
  if (version.status !== 200 || version.text.includes("not_decided")) return false;

  const index = await storeIndex(target);
  await pause(300);
  if (index !== (await storeIndex(target))) return false;

  // etcd 2.3 enables its auth API some time after it knows the cluster version.
  return (await get("/v2/auth/enable")).status !== 500;
}
