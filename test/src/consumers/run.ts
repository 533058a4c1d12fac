/** Real systems and client libraries, each against a member of its own with authentication. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { bin, defineSuite } from "../harness/index.ts";
import { checkCoreDns, checkSeaweedFs, checkTraefik, checkVault } from "./servers.ts";
import { login, Stage } from "./stage.ts";
import { type ConsumerName, install, versions } from "./tools.ts";

type Check = (stage: Stage, installed: string) => Promise<void>;

const sourceOf = (name: string) => fileURLToPath(new URL(`../../src/consumers/${name}`, import.meta.url));

/** Runs a program that takes the endpoint and the login, and checks what it gets. */
async function runProgram(stage: Stage, [program = "", ...args]: readonly string[]): Promise<void> {
  const { exited } = stage.start(program, [...args, stage.endpoint, login.username, login.password]);
  assert.equal(await exited, 0, `${program} failed`);
}

const checks: Readonly<Record<ConsumerName, Check>> = {
  traefik: checkTraefik,
  coredns: checkCoreDns,
  vault: checkVault,
  seaweedfs: checkSeaweedFs,
  aetcd: (stage, installed) => runProgram(stage, [join(installed, "bin", "python"), sourceOf("use-aetcd.py")]),
  etcd3gw: (stage, installed) => runProgram(stage, [join(installed, "bin", "python"), sourceOf("use-etcd3gw.py")]),
  jetcd: (stage, installed) =>
    runProgram(stage, ["java", "-ea", "-cp", join(installed, "lib", "*"), sourceOf("UseJetcd.java")]),
};

/** Installs and runs the consumers, and returns the exit code. */
export const main = defineSuite({
  name: "consumers",
  options: { exec: bin("etcd"), "install-only": false },
  checks: ({ options }) =>
    (Object.keys(checks) as ConsumerName[]).map((name) => ({
      name,
      timeoutMs: 30 * 60_000,
      run: async ({ defer }) => {
        const installed = await install(name);
        if (options["install-only"]) return `${versions[name]} is installed, and was not run`;

        const stage = await Stage.open(options.exec);
        defer(() => stage.close());
        await checks[name](stage, installed);
        return versions[name];
      },
    })),
});
