/** `npm run consumers`: real systems and client libraries, each against a member of its own with authentication. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseOptions, textOption } from "../harness/index.ts";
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

/** Installs and runs the consumers that a command line selects, and returns the exit code. */
export async function main(args: readonly string[], defaultBinary: string): Promise<number> {
  const options = parseOptions(args, ["only", "exec", "install-only"]);
  const names = (Object.keys(checks) as ConsumerName[]).filter((name) =>
    name.includes(textOption(options, "only", "")),
  );
  if (names.length === 0) throw new Error(`--only matches none of ${Object.keys(checks).join(", ")}`);
  let exitCode = 0;
  for (const name of names) {
    const installed = install(name);
    if (options["install-only"] === true) continue;
    const stage = await Stage.open(textOption(options, "exec", defaultBinary));
    try {
      await checks[name](stage, installed);
      console.log(`consumers: ${name} ${versions[name]} passed`);
    } catch (error) {
      console.error(`consumers: ${name} ${versions[name]} FAILED: ${(error as Error).stack}\n${stage.output}`);
      exitCode = 1;
    } finally {
      await stage.close();
    }
  }
  return exitCode;
}
