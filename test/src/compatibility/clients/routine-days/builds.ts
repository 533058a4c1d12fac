/** Builds the servers and applications of the comparison. All builds are cached, so only the first needs a network. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "../../../harness/index.ts";
import { buildRelease, cacheDir, releasedCommits, workingTree } from "../../../upgrade/index.ts";
import type { Library } from "./app.ts";

/** The newest release of Go etcd. Debian and conda-forge have only 3.4, so it is built from its Go modules. */
const goVersion = "3.7.5";
const goTimeoutMs = 20 * 60_000;
const sources = join(workingTree, "test/src/compatibility/clients/routine-days");

/** The options that select the judged build and the reference release by commit. An empty one is the working tree. */
export const buildOptions: { judged: string; reference: string } = {
  judged: "",
  reference: releasedCommits.at(-1)!.commit,
};

/** A server, whose binary also runs its gRPC proxy. */
export interface Server {
  readonly name: string;
  /** The folder of the build. */
  readonly root: string;
  readonly binary: string;
  /** Whether it is Go etcd, which has no v2 API. */
  readonly isGo: boolean;
}

/** The servers that are compared, and the libraries that use each. */
export interface Builds {
  readonly judged: Server;
  readonly release: Server;
  readonly go: Server;
  readonly libraries: readonly Library[];
}

/** Returns all builds, and makes those that are not cached. Rejects if a commit is not a release. */
export async function buildAll(commits: typeof buildOptions): Promise<Builds> {
  const judged = await rootOf(commits.judged);
  const reference = await rootOf(commits.reference);
  const go = await buildGoPrograms();

  const node = [process.execPath, join(workingTree, "test/dist/compatibility/clients/routine-days/app-main.js")];
  return {
    judged: { name: commits.judged || "this build", root: judged, binary: join(judged, "bin/etcd"), isGo: false },
    release: { name: commits.reference, root: reference, binary: join(reference, "bin/etcd"), isGo: false },
    go: { name: `Go ${goVersion}`, root: go, binary: join(go, "etcd"), isGo: true },
    libraries: [
      { name: "clientv3", api: "grpc", command: [join(go, "app")] },
      { name: "python-etcd3", api: "grpc", command: ["/usr/bin/python3", join(sources, "app.py")] },
      { name: "npm-etcd3", api: "grpc", command: [...node, "etcd3"] },
      { name: "curl-gateway", api: "gateway", command: ["bash", join(sources, "app.sh"), "gateway"] },
      { name: "curl-v2", api: "v2", command: ["bash", join(sources, "app.sh"), "v2"] },
      { name: "old-client", api: "grpc", command: [...node, join(reference, "dist/client.js")] },
      { name: "client", api: "grpc", command: [...node, join(judged, "dist/client.js")], predecessor: "old-client" },
    ],
  };
}

async function rootOf(commit: string): Promise<string> {
  if (commit === "") return workingTree;

  const released = releasedCommits.find((one) => one.commit === commit);
  assert(released, `${commit} is not a release: use one of ${releasedCommits.map((one) => one.commit).join(", ")}`);
  return (await buildRelease(released)).root;
}

/** Returns a folder with Go's `etcd` and the application `app`. */
export async function buildGoPrograms(): Promise<string> {
  const source = readFileSync(join(sources, "app.go"));
  const key = createHash("sha256").update(source).digest("hex").slice(0, 12);
  const cwd = join(cacheDir, `go-etcd-${goVersion}-${key}`);
  const stamp = join(cwd, ".built");
  if (existsSync(stamp)) return cwd;

  mkdirSync(cwd, { recursive: true });
  writeFileSync(join(cwd, "app.go"), source);
  writeFileSync(join(cwd, "go.mod"), "module app\n");

  const server = "go.etcd.io/etcd/server/v3";
  const env = { ...process.env, GOFLAGS: "-mod=mod -buildvcs=false" };
  for (const command of [`get ${server}@v${goVersion}`, `build -o etcd ${server}`, "build -o app ."]) {
    const { code, stderr } = await runProgram("go", command.split(" "), { cwd, env, timeout: goTimeoutMs });
    assert(code === 0, `go ${command} failed in ${cwd}:\n${stderr}`);
  }

  writeFileSync(stamp, "");
  return cwd;
}
