/**
 * The package as its users get it: installed in an empty folder, from the tarball that `npm pack` makes or from git, without running any
 * script of a library. Then the server, the command line, and a program of ten lines, under one or more releases of Node.
 */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { ServerProcess } from "../harness/index.ts";

const runFile = promisify(execFile);
const sources = ["tarball", "git"] as const;
const installTimeoutMs = 10 * 60_000;
const commandTimeoutMs = 60_000;

/** The first program of somebody who reads the manual. */
const program = `import { EtcdClient, EtcdServer } from "etcd-ts";

await using server = await EtcdServer.start({ listen: true });
const client = new EtcdClient({ endpoints: server.urls });
await client.put("greeting", "hello");
const entry = await client.get("greeting");
const greeting: string = entry?.value ?? "nobody greets";
console.log(greeting);
client.close();
`;

/** A folder with the package in it, and the environment in which its commands find their Node. */
interface Installation {
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
}

/** Runs the checks for each source; `nodes` are releases of Node besides this one, such as `22`. Returns the exit code. */
export async function main(root: string, { nodes }: { readonly nodes: readonly string[] }): Promise<number> {
  for (const source of sources) {
    const folder = await mkdtemp(join(tmpdir(), "etcd-installed-"));
    try {
      await install(root, { source, folder });
      console.log(`installed from ${source}`);
      // What runs is the same; the second source only has to arrive whole.
      for (const node of source === "tarball" ? [undefined, ...nodes] : [undefined]) {
        const env = node === undefined ? process.env : await environmentOf(node, folder);
        const version = await checkAll({ folder, env });
        console.log(`  serves, is scripted and embedded under Node ${version}`);
      }
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  }
  return 0;
}

async function install(
  root: string,
  { source, folder }: { readonly source: (typeof sources)[number]; readonly folder: string },
): Promise<void> {
  await writeFile(join(folder, "package.json"), JSON.stringify({ private: true, type: "module" }));
  const { devDependencies } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));
  const npm = (args: readonly string[], cwd = folder) => runFile("npm", args, { cwd, timeout: installTimeoutMs });
  if (source === "git") await npm(["install", `git+file://${root}`]);
  else {
    const { stdout } = await npm(["pack", "--silent", "--pack-destination", folder], root);
    await npm(["install", "--ignore-scripts", join(folder, stdout.trim().split("\n").at(-1)!)]);
  }
  await checkContent(join(folder, "node_modules/etcd-ts"));
  await npm(["install", "--ignore-scripts", "--no-save", `typescript@${devDependencies.typescript}`]);
}

/** Users get what runs, its types and what they may read; nobody needs our tests, or what builds us. */
async function checkContent(folder: string): Promise<void> {
  const files = await readdir(folder, { recursive: true });
  const strays = files.filter((file) => /\.test\.|testdata|tsbuildinfo|(^|\/)src\//.test(file));
  assert.deepEqual(strays, []);
  for (const file of ["LICENSE", "README.md", "bin/etcd", "bin/etcdctl", "dist/index.js", "dist/types/index.d.ts"])
    assert.ok(files.includes(file), `${file} is missing`);
  const installed = await readdir(join(folder, ".."));
  for (const name of ["esbuild", "typescript", "fast-check"])
    assert.ok(!installed.includes(name), `${name} came along`);
}

/** Installs another release of Node beside the package; returns the environment in which commands run on it. */
async function environmentOf(release: string, folder: string): Promise<NodeJS.ProcessEnv> {
  const name = `node-${process.platform}-${process.arch}`;
  const apart = join(folder, `node-${release}`);
  await runFile("npm", ["install", "--prefix", apart, "--no-save", `${name}@${release}`], {
    timeout: installTimeoutMs,
  });
  return { ...process.env, PATH: [join(apart, "node_modules", name, "bin"), process.env["PATH"]].join(delimiter) };
}

/** Goes through everything that the package is for; returns the version of Node that did it. */
async function checkAll(installed: Installation): Promise<string> {
  const version = /Node Version: v(\S+)/.exec(await npx(installed, ["etcd", "--version"]))?.[1];
  assert.ok(version, "etcd --version names its Node");
  const binary = join(installed.folder, "node_modules/.bin/etcd");
  const env = { PATH: installed.env["PATH"] ?? "" };
  const server = await ServerProcess.start({ binary, env });
  try {
    await checkCommandLine(installed, server.endpoint);
  } finally {
    await server.stop();
  }
  await checkProgram(installed);
  return version;
}

async function checkCommandLine(installed: Installation, endpoint: string): Promise<void> {
  const etcdctl = ["etcdctl", "--endpoints", endpoint];
  assert.equal(await npx(installed, [...etcdctl, "put", "a", "b"]), "OK\n");
  assert.equal(await npx(installed, [...etcdctl, "get", "a"]), "a\nb\n");
  const watch = spawn(
    join(installed.folder, "node_modules/.bin/etcdctl"),
    [...etcdctl.slice(1), "watch", "a", "--rev", "1"],
    {
      env: installed.env,
      stdio: ["ignore", "pipe", "inherit"],
      timeout: commandTimeoutMs,
    },
  );
  assert.deepEqual(await firstLines(watch, 3), ["PUT", "a", "b"]);
  assert.match(await npx(installed, [...etcdctl, "lock", "l", "echo", "held"]), /held/);
}

/** Reads so many lines of a command's output, fewer when it ends before, then ends it. */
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

async function checkProgram(installed: Installation): Promise<void> {
  const { folder, env } = installed;
  await writeFile(join(folder, "program.ts"), program);
  await npx(installed, ["tsc", "--strict", "--module", "nodenext", "--target", "es2022", "program.ts"]);
  const { stdout } = await runFile("node", ["program.js"], { cwd: folder, env, timeout: commandTimeoutMs });
  assert.equal(stdout, "hello\n");
}

async function npx({ folder, env }: Installation, command: readonly string[]): Promise<string> {
  try {
    const { stdout } = await runFile("npx", ["--no", "--", ...command], {
      cwd: folder,
      env,
      timeout: commandTimeoutMs,
    });
    return stdout;
  } catch (error) {
    // A compiler complains on its ordinary output.
    const { stdout, stderr } = error as { stdout?: string; stderr?: string };
    throw new Error(`npx ${command.join(" ")} failed: ${stdout}${stderr}`, { cause: error });
  }
}
