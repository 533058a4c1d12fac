/**
 * Installs the npm package as docs/install.md describes, with the package managers that need a newer Node than the
 * oldest supported.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { ServerProcess } from "../../harness/index.ts";
import { output } from "../deploy/index.ts";
import type { ReleaseFiles } from "./release-files.ts";
import { npmPackages } from "./tools.ts";

/**
 * Checks that a package manager such as `pnpm@11` installs the tarball without any build, and that the server then
 * starts.
 */
export async function checkPackageManager(dir: string, manager: string, { tarball }: ReleaseFiles): Promise<string> {
  const node = `node-${process.platform}-${process.arch}`;
  const modules = await npmPackages(dir, [manager, `${node}@24`]);
  const path = [join(modules, node, "bin"), join(modules, ".bin"), process.env["PATH"]].join(delimiter);
  const registry = (await output(["npm", "config", "get", "registry"])).trim();

  const project = join(dir, "project");
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), '{ "name": "user", "private": true }');
  const [program = ""] = manager.split("@");
  const options = { cwd: project, env: { PATH: path, npm_config_local_prefix: project } };
  await output([program, "add", "--ignore-scripts", `--registry=${registry}`, tarball], options);

  const server = await ServerProcess.start({ binary: join(project, "node_modules/.bin/etcd"), env: { PATH: path } });
  await server.stop();
  return (await output([program, "--version"], options)).trim();
}
