/** Runs clients that are given no endpoint against a plain `npm start`. Every use must work each time. */
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expectNoComplaints, type Resources } from "../../../harness/index.ts";
import { workingTree } from "../../../upgrade/index.ts";
import type { Builds } from "./builds.ts";
import { PrivateNetwork, serving } from "./private-network.ts";

interface Client {
  readonly name: string;
  /** Returns the command that runs one use. */
  readonly command: (use: string, root: string) => readonly string[];
  /** The commands or statements to run. `{n}` is the number of the attempt. */
  readonly uses: readonly string[];
  /** Whether the client picks one of several default endpoints at random. */
  readonly isRandom?: true;
}

/** A client that picks one of two endpoints misses a broken one in one run of 4,096. */
const randomAttemptCount = 12;

const v2Commands = ["set /a {n}", "get /a", "ls /", "member list", "cluster-health", "role add {n}", "role list"];
const v3Commands = ["put a {n}", "get a", "member list", "endpoint health", "lease grant 60"];

const cli = (api: number, program: string, use: string) => ["env", `ETCDCTL_API=${api}`, program, ...use.split(" ")];
const python = (setup: string) => (use: string) => ["/usr/bin/python3", "-c", `${setup}; ${use}`];
const node = (code: string) => [process.execPath, "--input-type=module", "--eval", `${code}; process.exit()`];

const clients: readonly Client[] = [
  { name: "Go's etcdctl, v2", command: (use) => cli(2, "etcdctl", use), uses: v2Commands, isRandom: true },
  { name: "Go's etcdctl, v3", command: (use) => cli(3, "etcdctl", use), uses: v3Commands },
  { name: "our etcdctl, v2", command: (use, root) => cli(2, join(root, "bin/etcdctl"), use), uses: v2Commands },
  { name: "our etcdctl, v3", command: (use, root) => cli(3, join(root, "bin/etcdctl"), use), uses: v3Commands },
  {
    name: "python-etcd",
    command: python("import etcd; c = etcd.Client()"),
    uses: [
      "c.write('/b', 'x'); assert c.read('/b').value == 'x'",
      "c.write('/c', 'x', ttl=60); c.refresh('/c', 90); assert c.read('/c').value == 'x', 'the value is gone'",
      "assert len(c.members) == 1",
    ],
  },
  {
    name: "python-etcd3",
    command: python("import etcd3; c = etcd3.client()"),
    uses: ["c.put('b', 'x'); assert c.get('b')[0] == b'x'"],
  },
  {
    name: "npm's etcd3",
    command: (use) => node(`import { Etcd3 } from "etcd3"; const c = new Etcd3(); ${use}`),
    uses: ["await c.put('c').value('x'); await c.get('c')"],
  },
];

/** Throws if a use fails in any attempt, and otherwise returns a summary. */
export async function checkDefaultEndpoints({ judged }: Builds, { dir }: Resources): Promise<string> {
  const network = await PrivateNetwork.open();
  prepareClone(judged.root, dir);
  await serving(network.start(["npm", "start", "--no-update-notifier"], { cwd: dir, env: { HOME: dir } }));

  const complaints: string[] = [];
  let attemptNumber = 0;
  for (const { name, command, uses, isRandom } of clients) {
    for (const use of uses) {
      const attemptCount = isRandom ? randomAttemptCount : 1;
      const errors: string[] = [];
      for (let count = 0; count < attemptCount; count++) {
        const words = command(use.replace("{n}", String(++attemptNumber)), judged.root);
        const { code, stdout, stderr } = await network.run(words, { cwd: workingTree });
        if (code !== 0) errors.push(`${stdout}${stderr}`.trim().slice(-200));
      }

      if (errors.length > 0) complaints.push(`${name}: ${use}: ${errors.length} of ${attemptCount} fail: ${errors[0]}`);
    }
  }

  expectNoComplaints(complaints);
  return `${attemptNumber} commands of ${clients.length} clients`;
}

/**
 * Makes `dir` a clone in which `npm start` runs the build at `root`. It leaves out the step that installs and
 * compiles, which would replace files that other checks are running.
 */
function prepareClone(root: string, dir: string): void {
  mkdirSync(join(dir, "scripts"));
  for (const file of ["package.json", "scripts/start.mjs"]) copyFileSync(join(root, file), join(dir, file));
  symlinkSync(join(root, "bin"), join(dir, "bin"));

  const setup = `export const root = ${JSON.stringify(root)}; export function install() {} export function build() {}`;
  writeFileSync(join(dir, "scripts/setup.mjs"), setup);
}
