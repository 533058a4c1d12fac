/** Defines the package managers that users install with, and runs commands outside the checkout. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";

const runFile = promisify(execFile);
const timeoutMs = 10 * 60_000;

/** A project folder, and the environment of the commands that run in it. */
export interface Project {
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
}

/** For each package manager other than npm, the npm package that provides it, and the path of its script. */
const managers = {
  pnpm: { release: "pnpm@10", script: "pnpm/bin/pnpm.cjs" },
  "yarn 1": { release: "yarn@1", script: "yarn/bin/yarn.js" },
  "yarn 4": { release: "@yarnpkg/cli-dist@4", script: "@yarnpkg/cli-dist/bin/yarn.js" },
} as const;

/** The name of a package manager. */
export type Manager = "npm" | keyof typeof managers;

/** Runs a command in a project and returns its standard output. A failure's message has all of its output. */
export async function run({ folder, env }: Project, [program, ...args]: readonly string[]): Promise<string> {
  try {
    return (await runFile(program!, args, { cwd: folder, env, timeout: timeoutMs, maxBuffer: 2 ** 26 })).stdout;
  } catch (error) {
    const { stdout, stderr } = error as { stdout?: string; stderr?: string };
    throw new Error(`${program} ${args.join(" ")} failed: ${stdout}${stderr}`);
  }
}

/** Creates an empty project. Its environment omits the `npm_*` variables that `npm run` sets for this checkout. */
export async function createProject(folder: string): Promise<Project> {
  await mkdir(folder);
  await writeFile(join(folder, "package.json"), JSON.stringify({ name: "user", private: true, type: "module" }));
  const isOfCheckout = /^npm_(package|lifecycle|execpath|command|config_(local_prefix|user_agent|loglevel))/;
  return { folder, env: Object.fromEntries(Object.entries(process.env).filter(([name]) => !isOfCheckout.test(name))) };
}

/**
 * Adds the package `name` from a tarball or git URL to a project. The manager itself is installed into `tools` first.
 */
export async function add(
  project: Project,
  { manager, name, source, tools }: { manager: Manager; name: string; source: string; tools: Project },
): Promise<void> {
  const isGit = source.startsWith("git+");
  if (manager === "npm") {
    await run(project, ["npm", "install", "--no-audit", ...(isGit ? [] : ["--ignore-scripts"]), source]);
    return;
  }
  const { release, script } = managers[manager];
  await run(tools, ["npm", "install", "--no-audit", "--ignore-scripts", "--force", release]);
  const registry = (await run(tools, ["npm", "config", "get", "registry"])).trim();
  const command = ["node", join(tools.folder, "node_modules", script), "add"];
  // Use a cache that is private to this run, because Yarn 1 would reuse an older tarball of the same name and version.
  const cache = join(tools.folder, `cache-${manager.replace(" ", "")}`);
  const settings = {
    pnpm: { npm_config_store_dir: cache },
    "yarn 1": { YARN_REGISTRY: registry, YARN_CACHE_FOLDER: cache },
    "yarn 4": { YARN_NPM_REGISTRY_SERVER: registry, YARN_GLOBAL_FOLDER: cache, YARN_NODE_LINKER: "node-modules" },
  }[manager];
  const specifier = isGit ? await approveGit(project, { manager, name, url: source }) : `file:${source}`;
  const args = [manager === "pnpm" ? specifier : `${name}@${specifier}`];
  await run({ ...project, env: { ...project.env, ...settings } }, [...command, ...args]);
}

/**
 * Lists the repository in the project's settings, as pnpm and Yarn 4 require of a git dependency. Returns the URL to
 * add.
 */
async function approveGit(
  project: Project,
  { manager, name, url }: { manager: Manager; name: string; url: string },
): Promise<string> {
  if (manager === "pnpm") {
    const [commit] = (await run(project, ["git", "ls-remote", url.replace("git+", ""), "HEAD"])).split("\t");
    const settings = `onlyBuiltDependencies:\n  - "${name}@${url}#${commit}"\n`;
    await writeFile(join(project.folder, "pnpm-workspace.yaml"), settings);
  }
  if (manager !== "yarn 4") return url;
  // Serve the repository over the git protocol, because Yarn 4 cannot parse a git+file URL.
  const served = await serveRepository(url.replace("git+file://", ""));
  await writeFile(join(project.folder, ".yarnrc.yml"), `approvedGitRepositories:\n  - "${served}"\n`);
  return served;
}

/** Serves one repository read-only on a loopback port until this process exits, and returns its URL. */
async function serveRepository(path: string): Promise<string> {
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    const args = ["daemon", "--inetd", "--export-all", "--log-destination=none", `--interpolated-path=${path}`];
    spawn("git", args, { stdio: [socket, socket, "ignore"] }).on("exit", () => socket.destroy());
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `git://127.0.0.1:${(server.address() as AddressInfo).port}/local/etcd-ts.git`;
}
