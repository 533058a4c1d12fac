/**
 * Runs the steps of scripts/releasing/publish.mjs against a real container registry on loopback, and against stand-ins
 * for GitHub and npm.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { delimiter, join } from "node:path";
import { eventually, freePorts, Program, type Resources } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { output } from "../deploy/index.ts";
import { openImageStorage } from "./base-images.ts";
import type { ReleaseFiles } from "./release-files.ts";
import { condaForge } from "./tools.ts";

const { version } = JSON.parse(readFileSync(join(workingTree, "package.json"), "utf8"));
const tag = `--tag=v${version}`;

/** Checks that only a tested release is published, and that the images, the chart and the packages arrive. */
export async function checkPublishing(resources: Resources, release: ReleaseFiles): Promise<void> {
  const { dir } = resources;
  const registry = await startRegistry(dir);
  const npm = await startNpmRegistry(resources);
  const helm = join(await condaForge(["kubernetes-helm"]), "bin");
  writeFileSync(join(dir, "gh"), `#!/bin/sh\nprintf '%s\\n' "$@" >${dir}/gh-arguments\n`, { mode: 0o755 });

  const path = [dir, helm, process.env["PATH"]].join(delimiter);
  const env = { ...(await openImageStorage(dir)), PATH: path, npm_config_userconfig: npm.configFile };
  const publish = (...args: string[]) =>
    output([process.execPath, join(workingTree, "scripts/releasing/publish.mjs"), ...args], { env });
  const built = join(dir, "built");
  const out = join(dir, "out");
  const targets = [`--image=${registry}/Owner/etcd-ts`, `--charts=${registry}/Owner/charts`, "--plain-http"];
  const push = () => publish("push", built, `--out=${out}`, ...targets);

  cpSync(release.folder, built, { recursive: true });
  await assert.rejects(push(), /has no CHECKED/);
  await assert.rejects(publish("check", built, "--tag=v0.0.0"), /does not name the version/);
  await publish("check", built, tag);

  await push();
  for (const suffix of ["", "-drop-in"]) {
    const headers = { accept: "application/vnd.oci.image.index.v1+json" };
    const response = await fetch(`http://${registry}/v2/owner/etcd-ts/manifests/${version}${suffix}`, { headers });
    const { manifests } = (await response.json()) as { manifests: { platform: object }[] };
    assert.deepEqual(manifests[0]!.platform, { architecture: "amd64", os: "linux" });
  }
  const chart = [`oci://${registry}/owner/charts/etcd-ts`, `--version=${version}`, "--plain-http"];
  const rendered = await output(["helm", "template", "etcd", ...chart], { env });
  assert.ok(rendered.includes(`image: "${registry}/owner/etcd-ts:${version}"`));

  await publish("attach", out, tag, "--repository=owner/etcd-ts");
  const attached = readFileSync(join(dir, "gh-arguments"), "utf8");
  for (const file of readdirSync(out)) assert.ok(attached.includes(`${join(out, file)}\n`), file);
  await output(["sha256sum", "--check", "SHA256SUMS"], { cwd: out });

  await publish("npm", out, `--registry=${npm.url}`, "--repository=owner/etcd-ts");
  assert.deepEqual(npm.published, ["/@etcd-ts%2fclient", "/etcd-ts"]);

  appendFileSync(join(built, `etcd-ts-${version}.tgz`), "changed");
  await assert.rejects(push(), /have changed since CHECKED/);
}

/**
 * Starts Debian's container registry, and returns its address. The package is only unpacked, so that it starts no
 * service.
 */
async function startRegistry(dir: string): Promise<string> {
  const folder = join(dir, "registry");
  mkdirSync(folder);
  await output(["sh", "-c", "apt-get download docker-registry && dpkg-deb --extract *.deb ."], { cwd: folder });

  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const config = { version: "0.1", storage: { filesystem: { rootdirectory: folder } }, http: { addr: address } };
  writeFileSync(join(folder, "config.yml"), JSON.stringify(config));
  new Program([join(folder, "usr/bin/docker-registry"), "serve", join(folder, "config.yml")]);

  await eventually("the registry serves", async () => (await fetch(`http://${address}/v2/`)).ok || undefined);
  return address;
}

/** Starts a stand-in for npm's registry, which has no packages and records the paths of those that are published. */
async function startNpmRegistry({ dir, defer }: Resources) {
  const published: string[] = [];
  const server = createServer((request, response) => {
    if (request.method === "PUT") published.push(request.url!);
    request.resume().on("end", () => response.writeHead(request.method === "PUT" ? 201 : 404).end("{}"));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  defer(() => server.close());

  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const configFile = join(dir, "npmrc");
  writeFileSync(configFile, `//${address}/:_authToken=test\nnoproxy=127.0.0.1\nupdate-notifier=false\n`);
  return { url: `http://${address}`, configFile, published };
}
