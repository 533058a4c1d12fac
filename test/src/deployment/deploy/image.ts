/**
 * Runs the Dockerfile's instructions and entry point without a container engine. A directory stands in for each stage's
 * file system.
 */
import assert from "node:assert/strict";
import { chmodSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { eventually, freePorts } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { deployDir, output, Service } from "./programs.ts";

const isRoot = process.getuid?.() === 0;
/** A uid like the arbitrary one that OpenShift assigns in place of the image's user. */
const arbitraryUid = 1_000_650_000;
/**
 * Environment that makes any Node load libatomic, which nodejs.org builds need since Node 25. The base image lacks the
 * library.
 */
const needsLibatomic = { LD_PRELOAD: "libatomic.so.1" };

/** The result of a Dockerfile build stage: its root directory and the settings for running it. */
interface Stage {
  readonly root: string;
  cwd: string;
  path: string;
  uid: number;
  entryPoint: string[];
  command: string[];
}

/**
 * Builds the image from a clone of the working tree's HEAD, or from the release archive. Then checks that it serves a
 * put. Under root, the server runs as an arbitrary user.
 */
export async function checkImage(dir: string, { fromClone }: { readonly fromClone: boolean }): Promise<void> {
  const context = join(dir, "context");
  if (fromClone) await output(["git", "clone", "--quiet", workingTree, context]);
  else {
    const release = ["npm", "run", "release", "--", join(dir, "release"), "--prebuilt"];
    await output(release, { cwd: workingTree, env: needsLibatomic });
    mkdirSync(context);
    await output(["sh", "-c", "tar -xzf release/*.tar.gz -C context --strip-components=1"], { cwd: dir });
  }
  chmodSync(dir, 0o755);
  const { root, entryPoint, command, path, uid } = await build(dir, context);
  assert.match(await output([join(root, "usr/local/bin/etcd"), "--version"]), /etcd-ts Version/);
  assert.notEqual(uid, 0);
  const [client, peer] = await freePorts(2);
  const local = command.map((word) => word.replace(/(0\.0\.0\.0|localhost):2379/, `127.0.0.1:${client}`));
  const env = { PATH: path, ...needsLibatomic };
  const server = new Service(
    [...entryPoint, ...local, `--listen-peer-urls=http://127.0.0.1:${peer}`],
    isRoot ? { env, uid: arbitraryUid } : { env },
  );
  try {
    const put = () => output(["etcdctl", `--endpoints=127.0.0.1:${client}`, "put", "key", "value"], { env });
    assert.equal(
      await eventually("the entry point serves", async () => (server.isRunning ? put() : server.log), 120_000),
      "OK\n",
    );
    assert.match(readFileSync(`/proc/${server.pid}/maps`, "utf8"), /etcd-ts\/runtime\/lib\/libatomic/);
  } finally {
    await server.stop();
  }
  assert.equal(await server.exited, 0);
}

async function build(dir: string, context: string): Promise<Stage> {
  const stages = new Map<string, Stage>();
  let stage!: Stage;
  for (const line of readFileSync(join(deployDir, "docker/Dockerfile"), "utf8").split("\n")) {
    const [, instruction, rest = ""] = /^([A-Z]+) (.*)/.exec(line) ?? [];
    if (instruction === "FROM") {
      const [base = "", name = "image"] = rest.split(" AS ");
      stage = stages.get(base) ?? createStage(join(dir, name));
      stages.set(name, stage);
    } else if (instruction === "COPY") {
      const [, from, source = "", target = ""] = /^(?:--from=(\w+) )?(\S+) (\S+)$/.exec(rest) ?? [];
      const to = join(target.startsWith("/") ? stage.root : stage.cwd, target);
      mkdirSync(dirname(to), { recursive: true });
      await output(["cp", "-a", `${join(from === undefined ? context : stages.get(from)!.root, source)}/.`, to]);
    } else if (instruction !== undefined) {
      await execute(stage, instruction, rest.replaceAll(/\/(build|opt|usr|var)\b/g, `${stage.root}/$1`));
    }
  }
  return stage;
}

function createStage(root: string): Stage {
  mkdirSync(join(root, "usr/local/bin"), { recursive: true });
  return { root, cwd: root, path: process.env["PATH"] ?? "", uid: 0, entryPoint: [], command: [] };
}

async function execute(stage: Stage, instruction: string, rest: string): Promise<void> {
  if (instruction === "RUN") {
    await output(["sh", "-c", rest], { cwd: stage.cwd, env: needsLibatomic });
  } else if (instruction === "WORKDIR") {
    mkdirSync(rest, { recursive: true });
    stage.cwd = rest;
  } else if (instruction === "ENV") stage.path = /^PATH=(.*)/.exec(rest)![1]!.replace("$PATH", stage.path);
  else if (instruction === "USER") stage.uid = Number.parseInt(rest, 10);
  else if (instruction === "ENTRYPOINT") stage.entryPoint = JSON.parse(rest);
  else if (instruction === "CMD") stage.command = JSON.parse(rest);
  else assert.ok(["VOLUME", "EXPOSE"].includes(instruction), `${instruction} is not implemented`);
}
