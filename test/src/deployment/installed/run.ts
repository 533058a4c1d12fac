/**
 * Tests the packages as users get them: installed into an empty folder by a package manager, from a tarball of
 * `npm pack` or from git. Each installation then runs programs that are type-checked and bundled, and, if it has them,
 * the server and the command line.
 *
 * `--all` runs every package manager with every source, and Vitest and Jest. Arguments such as `22 24` name further
 * releases of Node. Commit your changes first, because some cases install from git.
 */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { binFolder, type Check, defineSuite, ServerProcess } from "../../harness/index.ts";
import { add, createProject, type Manager, type Project, run } from "./managers.ts";
import { checkBundled, checkCompiled, checkTestFrameworks } from "./programs.ts";

const managers: readonly Manager[] = ["npm", "pnpm", "yarn 1", "yarn 4"];
const sources = ["tarball", "client tarball", "git"] as const;
/** The cases that run without `--all`. */
const sample = ["npm, tarball", "npm, client tarball", "pnpm, tarball", "yarn 4, client tarball"];
const clientBytesMax = 1_000_000;
const installedBytesMax = 50_000_000;
const commandTimeoutMs = 60_000;

const root = dirname(binFolder);

/** Runs the installation suite, and returns the exit code. */
export const main = defineSuite({
  name: "installed",
  options: { all: false },
  allowPositionals: true,
  checks: ({ options: { all }, positionals: nodes, fixture }) => {
    for (const node of nodes) assert.ok(/^\d/.test(node), `"${node}" is not a release of Node, such as 22`);

    const packed = fixture(async ({ dir }) => {
      const tools = await createProject(join(dir, "tools"));
      return { tools, places: { ...(await pack(tools)), git: `git+file://${root}` } };
    });

    const cases = sources.flatMap((source) =>
      managers.map((manager) => ({ manager, source, title: `${manager}, ${source}` })),
    );
    return cases.map(
      ({ manager, source, title }): Check => ({
        name: title,
        isInSample: sample.includes(title),
        isOnDemand: !all && !sample.includes(title),
        // The cases run sequentially, because each installs its package manager into the same folder.
        lane: "tools",
        timeoutMs: 30 * 60_000,
        run: async ({ dir }) => {
          const { tools, places } = await packed();
          const project = await createProject(join(dir, "project"));
          const name = source === "client tarball" ? "@etcd-ts/client" : "etcd-ts";
          await add(project, { manager, name, source: places[source], tools });

          await checkContent(project, name);
          if (title === "npm, tarball") await checkSize(project);
          await checkAll(project, { name, usesFrameworks: all && manager === "npm" && source !== "git" });
          for (const node of title === "npm, tarball" ? nodes : [])
            await checkAll(await withNode(project, node), { name, usesFrameworks: false });
        },
      }),
    );
  },
});

/** Packs both packages into the tools' folder, and returns their paths. */
async function pack(tools: Project): Promise<{ tarball: string; "client tarball": string }> {
  const packIn = async (folder: string) => {
    const printed = await run({ ...tools, folder }, ["npm", "pack", "--json", "--pack-destination", tools.folder]);
    const [packed] = JSON.parse(printed.slice(printed.search(/^\[/m))) as [{ filename: string; unpackedSize: number }];
    return { path: join(tools.folder, packed.filename), sizeBytes: packed.unpackedSize };
  };
  const whole = await packIn(root);
  const client = await packIn(join(root, "packages/client"));
  console.log(`the client's package has ${client.sizeBytes} bytes unpacked`);
  assert.ok(client.sizeBytes < clientBytesMax, "the client's package is under 1 MB");
  return { tarball: whole.path, "client tarball": client.path };
}

/**
 * Checks that the package has its README and license, but no tests or build tools, and that the client package has no
 * dependencies.
 */
async function checkContent({ folder }: Project, name: string): Promise<void> {
  const all = await readdir(join(folder, "node_modules", name), { recursive: true });
  const files = all.filter((file) => !file.startsWith("node_modules"));
  const strays = files.filter((file) => /\.test\.(js|ts|d\.ts)|\.node$|testdata|tsbuildinfo|(^|\/)src\//.test(file));
  // An example's test is part of the example.
  const unexpected = strays.filter((file) => !/^examples\/[\w-]+\/\w+\.test\.js$/.test(file));
  assert.deepEqual(unexpected, []);
  const wanted =
    name === "etcd-ts" ? ["LICENSE", "bin/etcd", "docs/install.md", "examples/README.md"] : ["dist/bundle/LICENSE"];
  for (const file of ["README.md", ...wanted]) assert.ok(files.includes(file), `${file} is missing`);
  const installed = (await readdir(join(folder, "node_modules"))).filter((one) => !one.startsWith("."));
  if (name !== "etcd-ts") assert.deepEqual(installed, ["@etcd-ts"]);
  for (const tool of ["esbuild", "typescript", "fast-check"])
    assert.ok(!installed.includes(tool), `${tool} is installed`);
}

/** Checks the total size of the files of the package and its dependencies. */
async function checkSize({ folder }: Project): Promise<void> {
  const entries = await readdir(join(folder, "node_modules"), { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile());
  const sizeBytes = files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);

  console.log(`the installation has ${sizeBytes} bytes`);
  assert.ok(sizeBytes <= installedBytesMax, "the installation has at most 50 MB");
}

/** Installs another release of Node, and returns the project with an environment that uses it. */
async function withNode(project: Project, release: string): Promise<Project> {
  const name = `node-${process.platform}-${process.arch}`;
  const prefix = join(project.folder, `node-${release}`);
  await run(project, ["npm", "install", "--prefix", prefix, "--no-save", `${name}@${release}`]);
  const path = [join(prefix, "node_modules", name, "bin"), project.env["PATH"]].join(delimiter);
  return { ...project, env: { ...project.env, PATH: path } };
}

/**
 * Runs the CLI, compiler, bundler and test framework checks on a package. The client-only package uses the checkout's
 * server.
 */
async function checkAll(
  project: Project,
  { name, usesFrameworks }: { name: string; usesFrameworks: boolean },
): Promise<void> {
  const hasServer = name === "etcd-ts";
  const binary = hasServer ? join(project.folder, "node_modules/.bin/etcd") : join(root, "bin/etcd");
  const server = await ServerProcess.start({ binary, env: { PATH: project.env["PATH"] ?? "" } });
  try {
    const subject = { ...project, name, root, endpoint: server.endpoint };
    if (hasServer) await checkCommandLine(project, server.endpoint);
    await checkCompiled(subject);
    await checkBundled(subject);
    if (usesFrameworks) await checkTestFrameworks(subject);
  } finally {
    await server.stop();
  }
}

async function checkCommandLine(project: Project, endpoint: string): Promise<void> {
  assert.match(await run(project, ["npx", "--no", "--", "etcd", "--version"]), /Node Version: v/);
  const binary = join(project.folder, "node_modules/.bin/etcdctl");
  const etcdctl = (...args: string[]) => run(project, [binary, "--endpoints", endpoint, ...args]);
  assert.equal(await etcdctl("put", "a", "b"), "OK\n");
  assert.equal(await etcdctl("get", "a"), "a\nb\n");
  const watch = spawn(binary, ["--endpoints", endpoint, "watch", "a", "--rev", "1"], {
    env: project.env,
    stdio: ["ignore", "pipe", "inherit"],
    timeout: commandTimeoutMs,
  });
  assert.deepEqual(await firstLines(watch, 3), ["PUT", "a", "b"]);
  assert.match(await etcdctl("lock", "l", "echo", "held"), /held/);
}

/** Reads up to `count` lines of a command's output, then stops the command. */
async function firstLines(child: ChildProcess, count: number): Promise<string[]> {
  const exited = once(child, "exit");
  const lines: string[] = [];
  for await (const line of createInterface({ input: child.stdout! })) {
    if (lines.push(line) === count) break;
  }
  child.kill();
  await exited;
  return lines;
}
