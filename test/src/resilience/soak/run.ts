/**
 * The soak test that gates a release: three members with mTLS, authentication, continuous backup and an audit log,
 * under churn. It passes if no request fails, and if memory, file descriptors and disk use level off. Retention periods
 * are short, so that everything is pruned many times in a run.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { etcdctlAsRoot, prepareMutualTls } from "../../compatibility/kubernetes/index.ts";
import {
  type ClusterMember,
  defineSuite,
  ProcessCluster,
  processFigures,
  procFileSystem,
  type Resources,
  usedBytesBelow,
} from "../../harness/index.ts";
import { appPrefix, churns, type Identity } from "./churn.ts";
import { trendOf } from "./leveling.ts";

const mebibyte = 1024 * 1024;
const sampleIntervalMs = 5_000;
/**
 * The default number of rounds per second of each churn workload. The live heap stops growing within ten minutes, but
 * compiled code and fragmentation add memory for at least an hour. A much higher rate makes a member too busy to
 * release memory (`memory-policy.ts`), so that its samples swing by more than the tolerance.
 */
const usualRate = 3;
const maxWals = 2;
const failuresShown = 20;

/** A monitored resource: how to read its usage, the amount of growth that counts as noise, and the samples so far. */
interface Gauge {
  readonly name: string;
  readonly noise: number;
  readonly read: () => number;
  readonly samples: number[];
}

/** Runs the soak for `--minutes`, with `--rate` rounds of each kind per second. Returns the exit code. */
export const main = defineSuite({
  name: "soak",
  options: { minutes: 60, rate: usualRate },
  checks: ({ options }) => {
    assert.ok(options.minutes > 0 && options.rate > 0, "--minutes and --rate must be at least 1");
    return [
      {
        name: "churn",
        needs: [procFileSystem],
        timeoutMs: (options.minutes + 10) * 60_000,
        run: (context) => soak(context, options),
      },
    ];
  },
});

async function soak({ dir, defer }: Resources, { minutes, rate }: { minutes: number; rate: number }): Promise<void> {
  const cluster = await ProcessCluster.plan(3, await prepareMutualTls(dir, "app"));
  defer(() => cluster.stop());
  const password = await startCluster(cluster, dir);

  const gauges = gaugesOf(cluster, dir);
  const endMs = performance.now() + minutes * 60_000;
  const [failed] = await Promise.all([runLoad(cluster, { dir, password, rate, endMs }), sample(gauges, endMs)]);

  const growing = gauges.filter((gauge) => !reportTrend(gauge)).length;
  await checkFinalState(cluster, dir);
  assert.ok(failed === 0 && growing === 0, `${failed} rounds failed, and ${growing} resources still grow`);
}

/** Starts the members and enables authentication; returns the password of the user `app`. */
async function startCluster(cluster: ProcessCluster, dir: string): Promise<string> {
  for (const name of ["backup", "audit"]) mkdirSync(join(dir, name));
  const flagsOf = ({ name }: ClusterMember) => [
    ...["--backup-url", `file://${dir}/backup`, "--backup-snapshot-interval", "1m", "--backup-retention", "2m"],
    ...["--audit-log", join(dir, "audit", `${name}.log`), "--audit-log-max-size", "1", "--audit-log-max-backups", "1"],
    ...[
      "--auto-compaction-retention",
      "1m",
      "--max-wals",
      String(maxWals),
      "--auth-token-ttl",
      "60",
      "--bcrypt-cost",
      "4",
    ],
    // Use a long election timeout, so that a busy machine does not cause an election, which would fail the writes in
    // flight.
    ...["--election-timeout", "5000"],
  ];
  await Promise.all(cluster.members.map((member) => cluster.run(member, "new", { flags: flagsOf(member) })));
  const password = randomUUID();
  for (const line of [
    "user add root --no-password",
    "user grant-role root root",
    `user add app:${password}`,
    "role add app",
    `role grant-permission app readwrite ${appPrefix} --prefix`,
    "user grant-role app app",
    "auth enable",
  ])
    await etcdctlAsRoot(dir)(cluster.members[0]!, line.split(" "));
  return password;
}

function gaugesOf(cluster: ProcessCluster, dir: string): Gauge[] {
  const disk = (name: string, path: string) => ({
    name: `${name}, MiB`,
    noise: 2,
    read: () => usedBytesBelow(path) / mebibyte,
  });
  const ofMembers = cluster.members.flatMap(({ name, dataDir, process }) => [
    { name: `${name} memory, MiB`, noise: 8, read: () => processFigures(process!.pid).ownBytes / mebibyte },
    { name: `${name} descriptors`, noise: 4, read: () => processFigures(process!.pid).descriptors },
    disk(`${name} store`, join(dataDir, "member/store")),
    disk(`${name} snapshots`, join(dataDir, "member/snap")),
  ]);
  const all = [...ofMembers, disk("backup", join(dir, "backup")), disk("audit logs", join(dir, "audit"))];
  return all.map((gauge) => ({ ...gauge, samples: [] }));
}

async function sample(gauges: readonly Gauge[], endMs: number): Promise<void> {
  console.log(`every minute: ${gauges.map(({ name }) => name).join("; ")}`);
  for (let count = 0; performance.now() < endMs; count++) {
    for (const { read, samples } of gauges) samples.push(read());
    if ((count * sampleIntervalMs) % 60_000 === 0)
      console.log(gauges.map(({ samples }) => samples.at(-1)!.toFixed(0)).join("\t"));
    await sleep(sampleIntervalMs);
  }
}

/** Runs all churn workloads until `endMs`, against each member in turn. Returns the number of rounds that failed. */
async function runLoad(
  cluster: ProcessCluster,
  load: { dir: string; password: string; rate: number; endMs: number },
): Promise<number> {
  const { dir, password, rate, endMs } = load;
  const pem = (name: string) => readFileSync(join(dir, `${name}.pem`), "utf8");
  const identityOf = (user: string): Identity => ({ ca: pem("ca"), cert: pem(user), key: pem(`${user}-key`) });
  const users = { app: identityOf("app"), root: identityOf("root"), password };
  let failed = 0;
  const loops = Object.entries(churns).map(async ([kind, churn]) => {
    let number = 0;
    for (; performance.now() < endMs; number++) {
      const { name, clientUrl } = cluster.members[number % cluster.members.length]!;
      const round = churn({ number, url: clientUrl, ...users }).catch((error: unknown) => {
        if (++failed <= failuresShown) console.error(`${kind}: round ${number} failed on ${name}:`, error);
      });
      await Promise.all([round, sleep(1000 / rate)]);
    }
    console.log(`${kind}: ${number} rounds`);
  });
  await Promise.all(loops);
  return failed;
}

function reportTrend({ name, noise, samples }: Gauge): boolean {
  const { middle, last, isLevel } = trendOf(samples, noise);
  console.log(
    `${isLevel ? "level  " : "GROWING"} ${name}: ${middle.toFixed(1)} in the middle third, ` +
      `${last.toFixed(1)} in the last`,
  );
  return isLevel;
}

/**
 * Checks that the backup and the audit log were active, and that the number of WAL segments is within its limit. The
 * WAL grows in steps that are too large for the trend check.
 */
async function checkFinalState(cluster: ProcessCluster, dir: string): Promise<void> {
  for (const { name, dataDir, process } of cluster.members) {
    assert.ok(process?.alive, `${name} has exited`);
    const segments = readdirSync(join(dataDir, "member/wal")).filter((file) => file.endsWith(".wal"));
    assert.ok(segments.length <= maxWals + 1, `${name} has ${segments.length} WAL segments`);
  }
  for (const name of ["backup", "audit"]) assert.ok(usedBytesBelow(join(dir, name)) > 0, `${name} is empty`);
  console.log(await etcdctlAsRoot(dir)(cluster.members[0]!, ["snapshot", "backup-status", "--cluster"]));
}
