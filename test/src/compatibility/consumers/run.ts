/**
 * The consumers suite: runs real systems and client libraries, each against its own member, and most with
 * authentication.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { bin, defineSuite } from "../../harness/index.ts";
import { checkDynamo, checkPatroni4, checkVineyard } from "./python-systems.ts";
import { checkCoreDns, checkSeaweedFs, checkTraefik, checkVault } from "./servers.ts";
import { login, Stage, sourceOf } from "./stage.ts";
import { type ConsumerName, install, versions } from "./tools.ts";

type Check = (stage: Stage, installed: string) => Promise<void>;

/**
 * Runs a self-checking program with the endpoint, user name and password as arguments. Throws unless it exits with 0.
 */
async function runProgram(stage: Stage, [program = "", ...args]: readonly string[]): Promise<void> {
  const { exited } = stage.start(program, [...args, stage.endpoint, login.username, login.password]);
  assert.equal(await exited, 0, `${program} failed`);
}

const checks: Readonly<Record<ConsumerName, Check>> = {
  traefik: checkTraefik,
  coredns: checkCoreDns,
  vault: checkVault,
  seaweedfs: checkSeaweedFs,
  dynamo: checkDynamo,
  patroni: checkPatroni4,
  vineyard: checkVineyard,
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
