// `npm run journal [-- checks|chaos|grpc|http…] [--all|--sample] [--seed N] [--only FAULT,…] [--times N]`: tests the journal on a real
// PostgreSQL. `checks` is test/src/journal, `chaos` is test/src/chaos/journal, and `grpc` and `http` replay the recordings, except those
// about membership, if their folder exists. `--all` adds the HTTP recordings of etcd 2.3 and the random sequences, and a chaos round
// that the checkers must reject. `--sample` runs a few faults and scenarios. It needs PostgreSQL, PgBouncer and kube-apiserver.
import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { grpcJobs } from "./grpc-recordings.mjs";
import { httpJobs } from "./http-recordings.mjs";
import { runInLanes, runSaying } from "./lanes.mjs";
import { build, install, root } from "./setup.mjs";

install();
build();
const { numberOption, PostgresProcess, postgresProgram } = await import("../test/dist/harness/index.js");
const { checkersFail, detectsLoss, survivesFaults } = await import("../test/dist/chaos/journal/main.js");

/** Scenarios that change the members, or expect peer URLs or a peer port. */
const membership = {
  grpc: [
    "cluster-add-errors",
    "cluster-learner-many-urls",
    "cluster-learner",
    "cluster-list",
    "cluster-unknown-member",
    "cluster-update",
  ],
  // The first v2 index counts the records of the members.
  http: ["boot-index", "members", "members-add", "members-remove-self", "peer-endpoints"],
};
/** Steps about membership in scenarios that are about something else. */
const membershipSteps =
  /^FAIL (auth-enabled #\d+ \[(GET|DELETE) \/v2\/members|auth-permission-admin step 31 call Cluster\.MemberList: ok\.members\[0\]\.peerURLs)/;

/** The faults and recorded scenarios that `--sample` runs. */
const sample = {
  faults: ["wipe the leader", "promote the standby"],
  grpc: /^(auth-(authenticate|permission-key)|compact-physical|election-basic|gw-kv|lease-(expire|keepalive)|lock-contention|maint-(alarm-nospace|snapshot|status)|random-0*1|transport-metrics|watch-(history|txn-events))$/,
  http: /^(cas-previndex|directories|post-inorder|quorum-consistent|set-get-delete|ttl-expire|watch-waitindex)$/,
};

const { values: options, positionals: chosen } = parseArgs({
  allowPositionals: true,
  options: {
    all: { type: "boolean" },
    sample: { type: "boolean" },
    seed: { type: "string" },
    only: { type: "string" },
    times: { type: "string" },
  },
});
const kinds = {
  chaos,
  http: recorded("ETCD_TS_CONFORMANCE_HTTP", http),
  checks,
  grpc: recorded("ETCD_TS_CONFORMANCE", grpc),
};
const names = chosen.length > 0 ? chosen : Object.keys(kinds);
const unknown = names.find((name) => !Object.hasOwn(kinds, name));
if (unknown !== undefined) throw new Error(`${unknown} is not one of ${Object.keys(kinds).join(", ")}`);
// Exiting ends the child processes.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
// The recordings check TTLs, which a slow disk would change.
const hasRecordings = names.includes("grpc") || names.includes("http");
const postgres = hasRecordings ? await PostgresProcess.start({ fsync: "off" }) : undefined;
try {
  process.exitCode = await runInLanes(
    names.flatMap((name) => kinds[name]()),
    3,
  );
} finally {
  await postgres?.stop();
}

function recorded(variable, jobs) {
  return () => {
    if (process.env[variable] !== undefined || existsSync(join(dirname(root), "shared/conformance"))) return jobs();
    console.log(`left out: the recordings that ${variable} would name`);
    return [];
  };
}

function chaos() {
  const seed = numberOption(options, "seed", Date.now() % 1_000_000);
  const times = numberOption(options, "times", 1);
  const only = options.only?.split(",") ?? (options.sample ? sample.faults : []);
  const parts = {
    "synchronous standby": survivesFaults,
    ...(options.only === undefined && { "asynchronous standby": detectsLoss }),
    ...(options.all && { "a loss without witnesses": checkersFail }),
  };
  return Object.entries(parts).map(([title, part]) => ({
    title: `chaos with seed ${seed}, ${title}`,
    run: (say) => part({ seed, times, only, print: (line) => say(`${line}\n`) }).then(() => 0),
  }));
}

/** Returns whether a recorded scenario is replayed. */
function isReplayed(kind, name) {
  return !membership[kind].includes(name) && (!options.sample || sample[kind].test(name));
}

function checks() {
  const folder = join(root, "test/dist/journal");
  return readdirSync(folder)
    .filter((name) => name.endsWith("-check.js"))
    .map((name) => ({
      title: name.replace("-check.js", ""),
      run: (say) => runSaying(say, [process.execPath, "--test-reporter=spec", join(folder, name)]),
    }));
}

function grpc() {
  return grpcJobs({ flags: ["--journal-url", postgres.url()], keeps: (name) => isReplayed("grpc", name) }).map(
    exceptMembershipSteps,
  );
}

/** The replayer starts a new server for some scenarios, and each gets an empty schema, named after its port. */
function http() {
  const prepare = `${postgresProgram("psql")} ${postgres.url()} -c "DROP SCHEMA IF EXISTS s{port} CASCADE; CREATE SCHEMA s{port}"`;
  const url = `${postgres.url()}?options=-csearch_path%3Ds{port}`;
  const program = `sh -c '${prepare} && exec "$@"' sh ${join(root, "bin/etcd")} --journal-url '${url}'`;
  const keeps = (name) => isReplayed("http", name) && (options.all || !name.startsWith("random"));
  return (options.all ? ["3.4", "2.3"] : ["3.4"]).flatMap((dialect, at) =>
    httpJobs({ dialect, portBase: 25_100 + 800 * at, program, keeps }).map(exceptMembershipSteps),
  );
}

/** Returns a job that also passes if the replay ran to its end and only `membershipSteps` failed. */
function exceptMembershipSteps({ title, run }) {
  const runJudged = async (say) => {
    let text = "";
    const code = await run((more) => {
      text += more;
    });
    const lines = text.split("\n");
    const expected = lines.filter((line) => membershipSteps.test(line));
    say(
      lines.map((line) => (expected.includes(line) ? line.replace("FAIL", "differs as expected:") : line)).join("\n"),
    );
    const [, passed, failed] = /^(\d+) passed, (\d+) failed/m.exec(text) ?? [];
    return Number(passed) > 0 && Number(failed) === expected.length ? 0 : code;
  };
  return { title, run: runJudged };
}
