/** Takes upstream's tests as Go modules into the cache, and compiles them. Only the first run needs a network. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { reportedVersions } from "@etcd-ts/server/testing";
import { runProgram } from "../../harness/index.ts";
import { cacheDir, workingTree } from "../../upgrade/index.ts";

/** A Go module with tests, and the changes with which they run against a binary of etcd-ts. */
export interface TestModule {
  readonly path: string;
  readonly version: string;
  /** The Go release that builds it. `go` takes it from the module proxy. */
  readonly toolchain: string;
  /** The arguments of the `go` commands that build its programs, in its folder. */
  readonly commands: readonly string[];
  /** Returns the new text of each file that changes. */
  changes(read: (file: string) => string): Readonly<Record<string, string>>;
}

/** The storage tests of Kubernetes. Each package's folder gets its tests as the program `tests`. */
export const apiserver: TestModule = {
  path: "k8s.io/apiserver",
  version: "v0.38.0",
  toolchain: "go1.27.5",
  commands: ["etcd3", "cacher/delegator"].map((name) => `test -c -o pkg/storage/${name}/tests ./pkg/storage/${name}`),
  changes: () => ({
    "pkg/storage/etcd3/testserver/test_server.go": readFileSync(
      join(workingTree, "test/src/compatibility/upstream/start-member.go"),
      "utf8",
    ),
  }),
};

/** Some tests compare the programs' versions with their own, so they are built as the patch release that we report. */
const asReported = `-ldflags=-X=go.etcd.io/etcd/api/v3/version.Version=${reportedVersions["3.7"]}`;

/** etcd's own tests, likewise, and Go's `etcdctl` and `etcdutl`. */
export const etcdTests: TestModule = {
  path: "go.etcd.io/etcd/tests/v3",
  version: "v3.7.5",
  toolchain: "local",
  commands: [
    "test -c -tags e2e -o common/tests ./common",
    `test -c ${asReported} -o e2e/tests ./e2e`,
    "test -c -o robustness/tests ./robustness",
    ...["etcdctl", "etcdutl"].map((name) => `build ${asReported} -o ${name} go.etcd.io/etcd/${name}/v3`),
  ],
  changes: (read) => ({
    // The block points to the sibling modules in etcd's repository.
    "go.mod": read("go.mod").replace(/^replace \([^)]*\)/m, ""),
    // Only the first match, in the exploratory scenarios: they pick from the faults that need no gofail.
    "robustness/scenarios/scenarios.go": read("robustness/scenarios/scenarios.go").replace(
      "WithGoFailEnabled(true)",
      "WithGoFailEnabled(false)",
    ),
  }),
};

/** Returns the folder of a module with its programs, and builds them unless they are cached. */
export async function buildModule(module: TestModule): Promise<string> {
  const { path, version, toolchain, commands } = module;
  mkdirSync(cacheDir, { recursive: true });
  const source: string = JSON.parse(await go(`mod download -json ${path}@${version}`, cacheDir, toolchain)).Dir;
  const changes = module.changes((file) => readFileSync(join(source, file), "utf8"));

  const key = createHash("sha256").update(JSON.stringify([path, commands, changes]));
  const folder = join(cacheDir, `upstream-${version}-${key.digest("hex").slice(0, 12)}`);
  const stamp = join(folder, ".built");
  if (existsSync(stamp)) return folder;

  // Go's module cache is read-only, and so is a copy of it.
  rmSync(folder, { recursive: true, force: true });
  cpSync(source, folder, { recursive: true });
  assert.equal((await runProgram("chmod", ["-R", "u+w", folder])).code, 0);
  for (const [file, text] of Object.entries(changes)) writeFileSync(join(folder, file), text);

  for (const command of commands) await go(command, folder, toolchain);
  writeFileSync(stamp, "");
  return folder;
}

async function go(command: string, cwd: string, toolchain: string): Promise<string> {
  const flags = "-mod=mod -buildvcs=false -vet=off";
  const env = { ...process.env, GOFLAGS: flags, GOTOOLCHAIN: toolchain, CGO_ENABLED: "0" };
  const { code, stdout, stderr } = await runProgram("go", command.split(" "), { cwd, env, timeout: 30 * 60_000 });
  assert(code === 0, `go ${command} failed in ${cwd}:\n${stdout}${stderr}`);
  return stdout;
}
