/**
 * `npm run clients`: other people's clients on our server. etcdctl's output is compared with what it prints on the real
 * etcd; the Python clients and npm's etcd3 use their own APIs and check what they get. A client that is not installed is
 * named and left out; in continuous integration (CI=true) that is a failure.
 */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { EtcdClient } from "@etcd-ts/client";
import { clientChecks, surviveCuts } from "../client/index.ts";
import { bin, numberOption, type Options, parseOptions, ServerProcess, textOption } from "../harness/index.ts";
import { type Shown, showAll } from "./etcdctl.ts";
import { placesForCluster, showCluster } from "./etcdctl-cluster.ts";
import { checkMirror } from "./etcdctl-mirror.ts";
import { protections, showSecured } from "./etcdctl-secured.ts";
import { checkSnapshot } from "./etcdctl-snapshot.ts";
import { showAllV2 } from "./etcdctl-v2.ts";
import { checkBackup } from "./etcdctl-v2-backup.ts";
import { compareGenerated } from "./generated-etcdctl.ts";
import { checkNpmEtcd3 } from "./npm-etcd3.ts";
import { compareEtcdctl } from "./own-etcdctl.ts";
import { checkPatroni, patroniMissing } from "./patroni.ts";

/** One group of checks: what it needs to be installed, and how it is run; it tells what is wrong. */
interface ClientCheck {
  readonly name: string;
  readonly missing: () => string | undefined;
  readonly run: (server: ServerProcess, binary: string) => Promise<string[]>;
}

/** The real etcd 3.4 serves API 2 only when told to. */
const v2 = ["--enable-v2"];
const python = "/usr/bin/python3";
const ownEtcdctl = bin("etcdctl");

function works(program: string, ...args: string[]): boolean {
  return spawnSync(program, args, { stdio: "ignore" }).status === 0;
}

function etcdctlCheck(withPerf: boolean): ClientCheck {
  return {
    name: "etcdctl",
    missing: () =>
      ["etcdctl version", "etcd --version"].find((call) => !works(...(call.split(" ") as [string, string]))),
    run: async (server) => {
      const reference = await ServerProcess.start({ binary: "etcd" });
      try {
        const [ours, wanted] = await Promise.all([server, reference].map((one) => showAll(one, { withPerf })));
        console.log(`clients: etcdctl, ${ours?.length} calls compared`);
        return differences(ours ?? [], wanted ?? []);
      } finally {
        await reference.stop();
      }
    },
  };
}

const etcdctlV2Check: ClientCheck = {
  name: "v2 etcdctl",
  missing: etcdctlCheck(false).missing,
  run: async (server) => {
    const reference = await ServerProcess.start({ binary: "etcd", flags: v2 });
    try {
      const [ours, wanted] = await Promise.all([showAllV2(server), showAllV2(reference)]);
      console.log(`clients: v2 etcdctl, ${ours.length} calls compared`);
      return differences(ours, wanted);
    } finally {
      await reference.stop();
    }
  },
};

/** Compares our own etcdctl with the real one: Debian's, or another release that `--etcdctl` names. */
function ownEtcdctlCheck(real: string): ClientCheck {
  return {
    name: "own etcdctl",
    missing: () => (works(real, "version") ? undefined : real),
    run: async (_, binary) => {
      const { count, differences } = await compareEtcdctl(binary, { ours: [ownEtcdctl], real: [real] });
      console.log(`clients: own etcdctl, ${count} calls compared`);
      return differences;
    },
  };
}

/** Compares the same two on generated lines; `--seed` and `--lines` choose others and more. */
function generatedCheck(options: Options): ClientCheck {
  const real = textOption(options, "etcdctl", "etcdctl");
  const [seed, count] = [numberOption(options, "seed", 1), numberOption(options, "lines", 400)];
  return {
    name: "generated etcdctl",
    missing: () => (works(real, "version") ? undefined : real),
    run: async (_, binary) => {
      const { comparedCount, succeededCount, differences } = await compareGenerated({ binary, real, seed, count });
      console.log(
        `clients: generated etcdctl, ${comparedCount} of ${count} lines compared, ${succeededCount} succeeded`,
      );
      const isVacuous = differences.length === 0 && succeededCount < count / 4;
      return isVacuous ? ["generated etcdctl: too few lines succeeded to compare anything"] : differences;
    },
  };
}

/** Compares our own etcdctl in the way of API 2 with Debian's, which still has it. */
const ownEtcdctlV2Check: ClientCheck = {
  name: "v2 own etcdctl",
  missing: etcdctlCheck(false).missing,
  run: async (server, binary) => {
    const other = await ServerProcess.start({ binary, flags: v2 });
    try {
      const [ours, wanted] = await Promise.all([showAllV2(server, ownEtcdctl), showAllV2(other)]);
      console.log(`clients: v2 own etcdctl, ${ours.length} calls compared`);
      return differences(ours, wanted);
    } finally {
      await other.stop();
    }
  },
};

const clusterCheck: ClientCheck = {
  name: "etcdctl on clusters",
  missing: etcdctlCheck(false).missing,
  run: async (_, binary) => {
    const places = await placesForCluster();
    const ours = await showCluster(binary, places);
    const wanted = await showCluster("etcd", places);
    console.log(`clients: etcdctl on clusters, ${ours.length} calls compared`);
    return differences(ours, wanted);
  },
};

const securedCheck: ClientCheck = {
  name: "etcdctl with TLS and users",
  missing: etcdctlCheck(false).missing,
  run: async (_, binary) => {
    const complaints: string[] = [];
    for (const protection of protections) {
      const [ours, wanted] = await Promise.all([binary, "etcd"].map((program) => showSecured(program, protection)));
      complaints.push(...differences(ours ?? [], wanted ?? []));
      const { isSecure, hasUsers } = protection;
      const how = [isSecure ? "TLS" : "", hasUsers ? "users" : ""].filter((part) => part !== "").join(" and ");
      console.log(`clients: etcdctl with ${how}, ${ours?.length} calls compared`);
    }
    return complaints;
  },
};

const mirrorCheck: ClientCheck = {
  name: "etcdctl make-mirror",
  missing: etcdctlCheck(false).missing,
  run: async (server) => {
    const reference = await ServerProcess.start({ binary: "etcd" });
    const ways = [checkMirror(server, reference, "to-etcd"), checkMirror(reference, server, "from-etcd")];
    const ended = await Promise.allSettled(ways);
    await reference.stop();
    return ended.flatMap((one) => (one.status === "rejected" ? [`make-mirror: ${String(one.reason)}`] : []));
  },
};

function differences(ours: readonly Shown[], wanted: readonly Shown[]): string[] {
  return ours.flatMap(({ command, output }, index) => {
    const expected = wanted[index]?.output;
    return output === expected ? [] : [`etcdctl ${command}\n--- etcd\n${expected}\n--- this server\n${output}\n---`];
  });
}

/** A script in Python that is told where the server is and ends with 0 when it was content. */
function pythonCheck({ name, module, script }: { name: string; module: string; script: string }): ClientCheck {
  const path = fileURLToPath(new URL(`../../src/clients/${script}`, import.meta.url));
  return {
    name,
    missing: () => (works(python, "-c", `import ${module}`) ? undefined : `python3-${module}`),
    run: async ({ ports }) => {
      const { status, stdout, stderr } = spawnSync(python, [path, "127.0.0.1", String(ports[0])], { encoding: "utf8" });
      return status === 0 ? [] : [`${name} ended with ${status}\n${stdout}${stderr}`];
    },
  };
}

const pythonChecks = [
  pythonCheck({ name: "python-etcd3", module: "etcd3", script: "python-etcd3.py" }),
  pythonCheck({ name: "v2 python-etcd", module: "etcd", script: "python-etcd.py" }),
];

const npmCheck: ClientCheck = {
  name: "npm etcd3",
  missing: () => undefined,
  run: async ({ endpoint }) => {
    try {
      await checkNpmEtcd3(endpoint);
      return [];
    } catch (error) {
      return [`npm etcd3: ${error instanceof Error ? error.stack : String(error)}`];
    }
  },
};

/** Our own client belongs here for the other side's sake: what it expects of a server must hold for the real one as well. */
const ownCheck = (cutCount: number): ClientCheck => ({
  name: "own client on the real etcd",
  missing: () => (works("etcd", "--version") ? undefined : "etcd"),
  run: async () => {
    const reference = await ServerProcess.start({ binary: "etcd" });
    const complaints: string[] = [];
    for (const { name, run } of clientChecks) {
      const client = new EtcdClient({ endpoints: reference.endpoint });
      await run(client, reference.endpoint).catch((error: Error) => complaints.push(`${name}: ${error.stack}`));
      client.close();
    }
    const { endpoint } = reference;
    await surviveCuts({ endpoint, seed: 1, cutCount }).then(
      ({ eventCount }) => console.log(`clients: own client, ${eventCount} events heard over ${cutCount} cuts`),
      (error: Error) => complaints.push(`cuts: ${error.stack}`),
    );
    await reference.stop();
    return complaints;
  },
});

const backupCheck: ClientCheck = {
  name: "v2 etcdctl backup",
  missing: etcdctlV2Check.missing,
  run: (_, binary) => checkBackup(binary),
};

const ownBackupCheck: ClientCheck = {
  name: "v2 own etcdctl backup",
  missing: etcdctlV2Check.missing,
  run: (_, binary) => checkBackup(binary, ownEtcdctl),
};

const snapshotCheck: ClientCheck = {
  name: "etcdctl snapshot",
  missing: etcdctlCheck(false).missing,
  run: (_, binary) => checkSnapshot(binary),
};

const patroniChecks = Object.entries({ "v2 patroni": "etcd", patroni: "etcd3" } as const).map(
  ([name, api]): ClientCheck => ({ name, missing: patroniMissing, run: (server) => checkPatroni(api, server) }),
);

/** The checks that a command line's arguments ask for, those that take long first. */
function checksOf(options: Options): ClientCheck[] {
  const checks = [
    etcdctlCheck(options["with-perf"] === true),
    ownEtcdctlCheck(textOption(options, "etcdctl", "etcdctl")),
    generatedCheck(options),
    clusterCheck,
    securedCheck,
    mirrorCheck,
    ...patroniChecks,
    npmCheck,
    ownCheck(numberOption(options, "cuts", 100)),
    etcdctlV2Check,
    ownEtcdctlV2Check,
    backupCheck,
    ownBackupCheck,
    snapshotCheck,
    ...pythonChecks,
  ];
  const exactly = options["exactly"];
  if (exactly !== undefined) return checks.filter(({ name }) => name === exactly);
  const leftOut = "sample" in options ? outsideSample : [];
  return checks.filter(({ name }) => name.includes(textOption(options, "only", "")) && !leftOut.includes(name));
}

/** These start our etcdctl hundreds of times. `--sample` compares it with the real one on generated lines only. */
const outsideSample = ["own etcdctl", ownEtcdctlV2Check.name];

const known = ["exec", "etcdctl", "with-perf", "only", "exactly", "sample", "cuts", "seed", "lines"];

/** Names of those checks, for `--exactly`. */
export function namesOfChecks(args: readonly string[]): string[] {
  return checksOf(parseOptions(args, known)).map(({ name }) => name);
}

/** Runs the checks with a command line's arguments; the exit code tells whether every client was content. */
export async function main(args: readonly string[], defaultBinary: string): Promise<number> {
  const options = parseOptions(args, known);
  const binary = textOption(options, "exec", defaultBinary);
  let failures = 0;
  for (const { name, missing, run } of checksOf(options)) {
    const lacking = missing();
    if (lacking !== undefined) {
      console.log(`clients: ${name} left out, ${lacking} is not installed`);
      if (process.env["CI"] === "true") failures++;
      continue;
    }
    const server = await ServerProcess.start({ binary, flags: v2 });
    const complaints = await run(server, binary);
    if (!server.alive) complaints.push(`${name}: the server died: ${server.output.slice(-2_000)}`);
    await server.stop();
    failures += complaints.length;
    for (const complaint of complaints) console.error(`FAIL ${complaint}`);
    console.log(`clients: ${name} ${complaints.length === 0 ? "passed" : `FAILED, ${complaints.length} complaints`}`);
  }
  return failures === 0 ? 0 : 1;
}
