/**
 * Runs third-party clients against etcd-ts. etcdctl's output is compared with its output on Go etcd; the Python clients
 * and npm's etcd3 use their own APIs and check what they get. The checks overlap in one process, so none may block it
 * with a synchronous call.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { EtcdClient } from "@etcd-ts/client";
import {
  bin,
  type Check,
  defineSuite,
  expectNoComplaints,
  type OptionValues,
  runProgram,
  ServerProcess,
} from "../../harness/index.ts";
import { clientChecks, surviveCuts } from "../../programs/client/index.ts";
import { type Shown, showAll } from "./etcdctl.ts";
import { placesForCluster, showCluster } from "./etcdctl-cluster.ts";
import { checkMirror } from "./etcdctl-mirror.ts";
import { protections, showSecured } from "./etcdctl-secured.ts";
import { checkSnapshot } from "./etcdctl-snapshot.ts";
import { showAllV2 } from "./etcdctl-v2.ts";
import { checkBackup } from "./etcdctl-v2-backup.ts";
import { compareGenerated } from "./generated-etcdctl.ts";
import { compareHttp } from "./generated-http.ts";
import { checkNpmEtcd3 } from "./npm-etcd3.ts";
import { compareEtcdctl } from "./own-etcdctl.ts";
import { checkPatroni } from "./patroni.ts";
import { buildGoPrograms, routineDays, routineOptions } from "./routine-days/index.ts";

/**
 * Default options. `--etcdctl` is the Go etcdctl to compare ours with; `--seed` and `--lines` select the generated
 * command lines and HTTP requests.
 */
const defaults = { exec: bin("etcd"), etcdctl: "etcdctl", "with-perf": false, cuts: 100, seed: 1, lines: 400 };
type Settings = OptionValues<typeof defaults>;

const python = "/usr/bin/python3";
const ownEtcdctl = bin("etcdctl");
const goEtcd = ["etcd", "etcdctl"];

/** Runs the clients suite, and returns the exit code. */
export const main = defineSuite({
  name: "clients",
  options: { ...defaults, ...routineOptions },
  concurrency: 3,
  checks: ({ options, isSample }) => {
    assert.ok(options.lines > 0 && options.cuts > 0, "--lines and --cuts must be at least 1");

    // The routine days choose their servers by commit, so they say nothing about another binary.
    const days = options.exec === defaults.exec ? [routineDays(options, isSample)] : [];
    return [
      ...days,
      ...ownEtcdctlChecks(options),
      ...etcdctlChecks(options),
      ...httpChecks(options),
      ...libraryChecks(options),
    ];
  },
});

/**
 * Returns the checks that compare our etcdctl with Go's. They are CPU-intensive, so they share a lane and run
 * sequentially.
 */
function ownEtcdctlChecks({ exec: binary, etcdctl: real, seed, lines }: Settings): Check[] {
  const checks: Check[] = [
    {
      name: "own etcdctl",
      needs: [real],
      timeoutMs: 20 * 60_000,
      run: async () => {
        const { count, differences } = await compareEtcdctl(binary, { ours: [ownEtcdctl], real: [real] });
        expectNoComplaints(differences);
        return `${count} calls compared`;
      },
    },
    {
      name: "generated etcdctl",
      needs: [real],
      timeoutMs: (300 + lines) * 1_000,
      run: async () => {
        const { comparedCount, succeededCount, differences } = await compareGenerated({
          binary,
          real,
          seed,
          count: lines,
        });
        expectNoComplaints(differences);
        assert.ok(succeededCount >= lines / 4, "too few lines succeeded to compare anything");
        return `${comparedCount} of ${lines} lines compared, ${succeededCount} succeeded`;
      },
    },
    {
      name: "v2 own etcdctl",
      needs: ["etcdctl"],
      run: () =>
        compare(
          withServer(binary, (server) => showAllV2(server, ownEtcdctl)),
          withServer(binary, showAllV2),
        ),
    },
    {
      name: "v2 own etcdctl backup",
      needs: goEtcd,
      run: () => checkBackup(binary, ownEtcdctl).then(expectNoComplaints),
    },
  ];
  return checks.map((check) => ({ ...check, lane: "own etcdctl" }));
}

/** Returns the checks that run Go's etcdctl against both etcd-ts and Go etcd. */
function etcdctlChecks({ exec: binary, "with-perf": withPerf }: Settings): Check[] {
  const onBoth = (show: (server: ServerProcess) => Promise<Shown[]>) =>
    compare(withServer(binary, show), withServer("etcd", show));

  const checks: Check[] = [
    { name: "etcdctl", isExclusive: withPerf, run: () => onBoth((server) => showAll(server, { withPerf })) },
    { name: "etcdctl on clusters", run: () => compareClusters(binary) },
    ...protections.map((protection) => ({
      name:
        "etcdctl " +
        `with ${[protection.isSecure && "TLS", protection.hasUsers && "users"].filter(Boolean).join(" and ")}`,
      run: () => compare(showSecured(binary, protection), showSecured("etcd", protection)),
    })),
    { name: "etcdctl make-mirror", run: () => withServer(binary, mirrorBothWays) },
    { name: "etcdctl snapshot", run: () => checkSnapshot(binary).then(expectNoComplaints) },
    { name: "v2 etcdctl", run: () => onBoth(showAllV2) },
    { name: "v2 etcdctl backup", run: () => checkBackup(binary).then(expectNoComplaints) },
  ];
  return checks.map((check) => ({ ...check, needs: goEtcd }));
}

/** Returns the checks that send generated HTTP requests to etcd-ts and to the newest Go etcd that has each API. */
function httpChecks({ exec: binary, seed, lines: count }: Settings): Check[] {
  const references = {
    v3: async () => ServerProcess.start({ binary: join(await buildGoPrograms(), "etcd") }),
    v2: () => ServerProcess.start({ binary: "etcd", flags: ["--enable-v2"] }),
  };

  return (["v3", "v2"] as const).map((api) => ({
    name: `generated HTTP ${api}`,
    needs: [api === "v3" ? "go" : "etcd"],
    timeoutMs: 20 * 60_000,
    run: async () => {
      const go = await references[api]();
      const compared = withServer(binary, (ours) => compareHttp({ ours, go, api, seed, count }));
      const { served, differences } = await compared.finally(() => go.stop());
      expectNoComplaints(differences);
      assert.ok(served >= count / 4, "too few requests succeeded to compare anything");
      return `${served} of ${count} requests compared`;
    },
  }));
}

function libraryChecks({ exec: binary, cuts }: Settings): Check[] {
  const patroniChecks = Object.entries({ "v2 patroni": "etcd", patroni: "etcd3" } as const).map(([name, api]) => ({
    name,
    needs: ["patroni", "psql"],
    run: () => withServer(binary, (server) => checkPatroni(api, server)).then(expectNoComplaints),
  }));
  const pythonChecks = Object.entries({ "python-etcd3": "python-etcd3.py", "v2 python-etcd": "python-etcd.py" }).map(
    ([name, script]) => ({
      name,
      needs: [python],
      run: () => withServer(binary, (server) => runPython(script, server)),
    }),
  );

  return [
    ...patroniChecks,
    {
      name: "own client on the real etcd",
      needs: ["etcd"],
      run: () => withServer("etcd", (server) => checkOwnClient(server, cuts)),
    },
    { name: "npm etcd3", run: () => withServer(binary, ({ endpoint }) => checkNpmEtcd3(endpoint)) },
    ...pythonChecks,
  ];
}

/**
 * Starts a server with the v2 API enabled, calls `use` with it, and returns the result. Throws if the server exited
 * meanwhile.
 */
async function withServer<T>(binary: string, use: (server: ServerProcess) => Promise<T>): Promise<T> {
  const server = await ServerProcess.start({ binary, flags: ["--enable-v2", "--log-level", "info"] });
  const result = await use(server);
  assert.ok(server.alive, `${binary} exited: ${server.output.slice(-2_000)}`);

  await server.stop();
  return result;
}

async function compare(ours: Promise<Shown[]>, wanted: Promise<Shown[]>): Promise<string> {
  return expectSame(...(await Promise.all([ours, wanted])));
}

/** Throws unless both runs made the same number of calls, with the same output. Returns a summary. */
function expectSame(ours: readonly Shown[], wanted: readonly Shown[]): string {
  const differences = ours.flatMap(({ command, output }, index) => {
    const expected = wanted[index]?.output;
    return output === expected ? [] : [`etcdctl ${command}\n--- etcd\n${expected}\n--- this server\n${output}\n---`];
  });
  expectNoComplaints(differences);

  assert.ok(ours.length > 0 && ours.length === wanted.length, `${ours.length} of ${wanted.length} calls were made`);
  return `${ours.length} calls compared`;
}

/**
 * Compares etcdctl's output on an etcd-ts cluster and a Go etcd cluster. The clusters run one after the other on the
 * same ports, so that they get the same IDs.
 */
async function compareClusters(binary: string): Promise<string> {
  const places = await placesForCluster();
  return expectSame(await showCluster(binary, places), await showCluster("etcd", places));
}

async function mirrorBothWays(server: ServerProcess): Promise<void> {
  const reference = await ServerProcess.start({ binary: "etcd" });
  const ways = [checkMirror(server, reference, "to-etcd"), checkMirror(reference, server, "from-etcd")];
  const ended = await Promise.allSettled(ways);
  expectNoComplaints(ended.flatMap((one) => (one.status === "rejected" ? [String(one.reason)] : [])));
}

/**
 * Runs a Python script against the server, and throws if it fails, as it does if its client library is not installed.
 */
async function runPython(script: string, { ports }: ServerProcess): Promise<void> {
  const path = fileURLToPath(new URL(`../../../src/compatibility/clients/${script}`, import.meta.url));
  const { code, stdout, stderr } = await runProgram(python, [path, "127.0.0.1", String(ports[0])], {
    timeout: 300_000,
  });
  assert.ok(code === 0, `${script} exited with ${code}\n${stdout}${stderr}`);
}

/** Runs the checks of our client against a server. They must pass on Go etcd too. */
async function checkOwnClient({ endpoint }: ServerProcess, cutCount: number): Promise<string> {
  const complaints: string[] = [];
  for (const { name, run } of clientChecks) {
    const client = new EtcdClient({ endpoints: endpoint });
    await run(client, endpoint).catch((error: Error) => complaints.push(`${name}: ${error.stack}`));
    client.close();
  }
  expectNoComplaints(complaints);

  const { eventCount } = await surviveCuts({ endpoint, seed: 1, cutCount });
  return `${eventCount} events received across ${cutCount} cuts`;
}
