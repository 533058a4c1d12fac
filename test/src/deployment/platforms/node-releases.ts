/** Runs the members and etcdctl of the working tree on other releases of Node. */
import assert from "node:assert/strict";
import { delimiter, join } from "node:path";
import { bin, eventually, freePorts, Program } from "../../harness/index.ts";
import { output } from "../deploy/index.ts";
import { npmPackages } from "./tools.ts";

/**
 * Checks that two members from `etcdutl init` serve over mutual TLS on an IPv6 address, with I/O threads if this Node
 * can have them. Returns the Node's version and the number of threads.
 */
export async function checkNodeRelease(dir: string, release: string): Promise<string> {
  const name = `node-${process.platform}-${process.arch}`;
  const modules = await npmPackages(dir, [`${name}@${release}`]);
  const env = { PATH: [join(modules, name, "bin"), process.env["PATH"]].join(delimiter) };
  const run = (...command: string[]) => output(command, { cwd: dir, env });

  const ports = await freePorts(6);
  const portFlags = ["client", "peer", "metrics"].map((use, at) => `--${use}-port=${ports[at]},${ports[at + 3]}`);
  await run(bin("etcdutl"), "init", "cluster", "m1=::1", "m2=::1", ...portFlags);
  await run("sh", "-c", "echo 'io-threads: 2' | tee -a cluster/m1/etcd.yaml cluster/m2/etcd.yaml");
  for (const member of ["m1", "m2"])
    new Program([bin("etcd"), `--config-file=cluster/${member}/etcd.yaml`], { cwd: dir, env });

  const page = (path: string) => fetch(`http://127.0.0.1:${ports[2]}/${path}`);
  await eventually("the cluster forms", async () => (await page("readyz")).ok || undefined, 120_000);
  const script = '. cluster/admin/env && "$0" --dial-timeout=30s put key value && "$0" --dial-timeout=30s get key';
  assert.equal(await run("bash", "-c", script, bin("etcdctl")), "OK\nkey\nvalue\n");

  const [, threads = "0"] = /^etcd_ts_io_threads (\d+)/m.exec(await (await page("metrics")).text()) ?? [];
  return `${(await run("node", "--version")).trim()} with ${threads} I/O threads`;
}
