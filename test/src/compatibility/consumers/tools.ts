/**
 * Installs the consumers into the cache: servers from conda-forge, Python packages from PyPI, and jetcd from Maven
 * Central.
 */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { Program } from "../../harness/index.ts";

/** The releases that the suite runs, and that docs/works-with.md lists. */
export const versions = {
  traefik: "3.7.1",
  coredns: "1.8.4",
  vault: "2.0.1",
  seaweedfs: "4.18",
  dynamo: "1.6.1",
  patroni: "4.1.5",
  vineyard: "0.24.2",
  aetcd: "1.0.0",
  etcd3gw: "2.8.0",
  jetcd: "0.8.6",
} as const;

/** The name of a consumer in the suite. */
export type ConsumerName = keyof typeof versions;

const pythonPackages: Partial<Record<ConsumerName, string>> = {
  dynamo: "ai-dynamo-runtime",
  patroni: "patroni[etcd3,psycopg3]",
  vineyard: "vineyard",
  aetcd: "aetcd",
  etcd3gw: "etcd3gw",
};

const cache = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "etcd-ts", "consumers");

async function run(...command: string[]): Promise<void> {
  const program = new Program(command);
  const { code } = await program.exited;
  assert.ok(code === 0, `${command.join(" ")} failed: ${program.output}`);
}

/**
 * Installs a consumer unless its version is there already, and returns its folder. Needs micromamba, python3 or mvn.
 */
export async function install(name: ConsumerName): Promise<string> {
  const folder = join(cache, name);
  const version = versions[name];
  const mark = join(folder, "installed-version");
  if (existsSync(mark) && readFileSync(mark, "utf8") === version) return folder;
  rmSync(folder, { recursive: true, force: true });
  if (name === "jetcd") await installJetcd(folder);
  else if (name in pythonPackages) {
    await run("python3", "-m", "venv", folder);
    await run(join(folder, "bin", "pip"), "install", "--quiet", "--no-compile", `${pythonPackages[name]}==${version}`);
  } else
    await run(
      "micromamba",
      "create",
      "--yes",
      "--quiet",
      "--prefix",
      folder,
      "--channel",
      "conda-forge",
      `${name}==${version}`,
    );
  writeFileSync(mark, version);
  return folder;
}

async function installJetcd(folder: string): Promise<void> {
  const pom = join(folder, "pom.xml");
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    pom,
    `<project>
  <modelVersion>4.0.0</modelVersion><groupId>local</groupId><artifactId>consumer</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>io.etcd</groupId><artifactId>jetcd-core</artifactId><version>${versions.jetcd}</version></dependency>
  </dependencies>
</project>`,
  );
  await run("mvn", "--quiet", "--batch-mode", "--file", pom, "dependency:copy-dependencies", "-DoutputDirectory=lib");
}
