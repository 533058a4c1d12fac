// `npm run journal [-- --all] [-- checks|grpc|http…]`: tests the journal on a real PostgreSQL: the checks in test/src/journal, and the
// gRPC and HTTP recordings except those about membership. Without `--all` it leaves out the HTTP recordings of etcd 2.3 and the
// random sequences. It needs PostgreSQL, PgBouncer and kube-apiserver; recordings are replayed if their folder exists.
import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { grpcJobs } from "./grpc-recordings.mjs";
import { httpJobs } from "./http-recordings.mjs";
import { runInLanes, runSaying } from "./lanes.mjs";
import { build, install, root } from "./setup.mjs";

install();
build();
const { PostgresProcess, postgresProgram } = await import("../test/dist/harness/index.js");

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

const isAll = process.argv.includes("--all");
const chosen = process.argv.slice(2).filter((word) => word !== "--all");
const postgres = await PostgresProcess.start();
const kinds = { http: recorded("ETCD_TS_CONFORMANCE_HTTP", http), checks, grpc: recorded("ETCD_TS_CONFORMANCE", grpc) };
try {
  const names = chosen.length > 0 ? chosen : Object.keys(kinds);
  const unknown = names.find((name) => !Object.hasOwn(kinds, name));
  if (unknown !== undefined) throw new Error(`${unknown} is not one of ${Object.keys(kinds).join(", ")}`);
  process.exitCode = await runInLanes(
    names.flatMap((name) => kinds[name]()),
    3,
  );
} finally {
  await postgres.stop();
}

function recorded(variable, jobs) {
  if (process.env[variable] !== undefined || existsSync(join(dirname(root), "shared/conformance"))) return jobs;
  console.log(`left out: the recordings that ${variable} would name`);
  return () => [];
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
  return grpcJobs({ flags: ["--journal-url", postgres.url()], without: membership.grpc }).map(exceptMembershipSteps);
}

/** The replayer starts a new server for some scenarios, and each gets an empty schema, named after its port. */
function http() {
  const prepare = `${postgresProgram("psql")} ${postgres.url()} -c "DROP SCHEMA IF EXISTS s{port} CASCADE; CREATE SCHEMA s{port}"`;
  const url = `${postgres.url()}?options=-csearch_path%3Ds{port}`;
  const program = `sh -c '${prepare} && exec "$@"' sh ${join(root, "bin/etcd")} --journal-url '${url}'`;
  const keeps = (name) => !membership.http.includes(name) && (isAll || !name.startsWith("random"));
  return (isAll ? ["3.4", "2.3"] : ["3.4"]).flatMap((dialect, at) =>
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
