/**
 * Runs etcd-ts on musl, on Windows under Wine, with the calls of macOS, and on each line of Node. Needs Debian 12 on
 * amd64, root and `micromamba`, and installs the rest. The checks of a clone use the last commit.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import {
  type Check,
  defineSuite,
  etcdctl,
  eventually,
  freePorts,
  Program,
  runProgram,
  ServerProcess,
} from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { output } from "../deploy/index.ts";
import { npmPackages } from "../platforms/index.ts";
import { installOnMusl, openMusl } from "./musl.ts";
import type { Target } from "./target.ts";
import { checkCluster, checkCrashes, checkEmbedded, checkRestore } from "./target-checks.ts";
import { installOnWine, openWine, prepareClone, shimOf } from "./wine.ts";

const timeoutMs = 30 * 60_000;
/** The oldest release of each range in `engines`, and the later lines. */
const nodeReleases = ["20.19.0", "22.11.0", "24", "26"];
const asMacos = 'require("node:os").type = () => "Darwin";\nrequire("node:module").syncBuiltinESMExports();';

/** Runs the systems suite, and returns the exit code. */
export const main = defineSuite({
  name: "systems",
  checks: ({ fixture, isSample }) => {
    const tarball = fixture(async ({ dir }) => {
      const printed = await output(["npm", "pack", "--silent", "--ignore-scripts", "--pack-destination", dir], {
        cwd: workingTree,
      });
      return join(dir, printed.trim().split("\n").at(-1)!);
    });
    const musl = fixture(({ dir }) => openMusl(dir));
    const wine = fixture(openWine);
    const onMusl = fixture(async ({ dir }) => installOnMusl(dir, { musl: await musl(), tarball: await tarball() }));
    const onWine = fixture(async ({ dir }) => installOnWine(dir, { wine: await wine(), tarball: await tarball() }));

    const sample: Check[] = [
      ...checksOn("musl", onMusl, isSample ? 4 : 200),
      { name: "musl: Go etcd's lock", needs: ["etcd"], run: async ({ dir }) => checkGoLock(await onMusl(), dir) },
    ];
    const others: Check[] = [
      { name: "musl: a clone", run: async ({ dir }) => checkClone(await cloneInto(dir), [await musl()]) },
      ...checksOn("Wine", onWine, 60),
      {
        name: "Wine: the server's shim",
        async run() {
          const command = [(await wine()).run, "cmd", "/c", shimOf((await onWine()).app, "etcd"), "--version"];
          assert.match(await output(command), /etcd-ts Version/);
        },
      },
      {
        name: "Wine: a clone",
        async run({ dir }) {
          await prepareClone(await cloneInto(dir));
          return checkClone(dir, [(await wine()).run, "cmd", "/c"]);
        },
      },
      { name: "macOS: npm test", run: ({ dir }) => checkAsMacos(dir) },
      ...nodeReleases.map((node): Check => ({ name: `Node ${node}: a clone`, run: ({ dir }) => checkNode(dir, node) })),
    ];
    const all = [...sample, ...others.map((check) => ({ ...check, isInSample: false }))];
    return all.map((check) => ({ ...check, timeoutMs }));
  },
});

function checksOn(system: string, target: () => Promise<Target>, cycles: number): Check[] {
  return [
    { name: `${system}: defragment and restore`, run: async (resources) => checkRestore(await target(), resources) },
    { name: `${system}: embedded`, run: async (resources) => checkEmbedded(await target(), resources) },
    { name: `${system}: cluster`, run: async (resources) => checkCluster(await target(), resources) },
    { name: `${system}: crashes`, run: async () => checkCrashes(await target(), cycles) },
  ];
}

/** Checks that Go etcd and this server each keep the other out of a data directory. */
async function checkGoLock({ etcd }: Target, dataDir: string): Promise<void> {
  for (const [holder, binary] of [
    ["etcd", etcd],
    [etcd, "etcd"],
  ] as const) {
    const server = await ServerProcess.start({ binary: holder, dataDir });
    const rival = await ServerProcess.spawn({ binary, dataDir, flags: ["--log-level=info"] });
    await rival.until(
      "the rival reports the lock",
      () => /locked|waiting for another process/.exec(rival.output) ?? undefined,
    );
    await rival.kill();
    await server.stop();
  }
}

async function cloneInto(folder: string): Promise<string> {
  await output(["git", "-c", "core.autocrlf=true", "clone", "--quiet", workingTree, folder]);
  return folder;
}

async function checkNode(dir: string, release: string): Promise<string> {
  const name = `node-${process.platform}-${process.arch}`;
  const node = join(await npmPackages(dir, [`${name}@${release}`]), name, "bin");
  return checkClone(await cloneInto(join(dir, "clone")), ["env", `PATH=${node}${delimiter}${process.env["PATH"]}`]);
}

/** Runs the README's two commands after `prefix`, and returns the summary of the tests. */
async function checkClone(cwd: string, prefix: readonly string[]): Promise<string> {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const urls = ["--listen-client-urls", client!, "--advertise-client-urls", client!, "--listen-peer-urls", peer!];
  {
    using server = new Program([...prefix, "npm", "start", "--", ...urls], { cwd, detached: true });
    const put = async () => !server.alive || (await etcdctl.at(client!).output("put key value"));
    assert.equal(await eventually("the server starts", put, timeoutMs), "OK\n", server.output);
  }
  return runTests(cwd, prefix);
}

/** Runs `npm test` with the calls that the server makes on macOS, which Linux has too. */
function checkAsMacos(dir: string): Promise<string> {
  writeFileSync(join(dir, "macos.cjs"), asMacos);
  return runTests(workingTree, ["env", `NODE_OPTIONS=--require ${join(dir, "macos.cjs")}`]);
}

async function runTests(cwd: string, [program = "", ...args]: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram(program, [...args, "npm", "test"], { cwd, timeout: timeoutMs });
  assert.equal(code, 0, stdout + stderr);
  return stdout.trim().split("\n").at(-1)!;
}
