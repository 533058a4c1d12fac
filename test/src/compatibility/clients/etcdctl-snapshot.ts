/**
 * Checks `etcdctl snapshot`. A snapshot of an etcd-ts member must pass `snapshot status`. Go etcd, started on the
 * output of `snapshot restore`, must have the same keys with all versions (`hashkv`), leases, users and roles.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts, printedId, runProgram, ServerProcess } from "../../harness/index.ts";

const writing = [
  ...Array.from({ length: 9 }, (_, i) => `put k${i} ${i}`),
  "del k3",
  `put long ${"x".repeat(20_000)}`,
  "compaction 5",
  "role add reader",
  "role grant-permission reader read k --prefix",
  "user add someone:secret",
  "user grant-role someone reader",
];
const listings = ["endpoint hashkv", "get k --prefix", "get long", "lease list", "user get someone", "role get reader"];

/**
 * Saves a snapshot of a fresh member, and restores it into Go etcd. Returns the violations, which are none if Go etcd
 * has the same data.
 */
export async function checkSnapshot(binary: string): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), "etcd-snapshot-"));
  const file = join(folder, "saved.db");
  const dataDir = join(folder, "restored");
  const server = await ServerProcess.start({ binary });
  let restored: ServerProcess | undefined;
  try {
    for (const command of writing) await etcdctl(command, server);
    const lease = new RegExp(printedId).exec(await etcdctl("lease grant 3600", server))?.[0];
    await etcdctl(`put leased 1 --lease ${lease}`, server);
    await etcdctl(`snapshot save ${file}`, server);
    await etcdctl(`snapshot status ${file}`);
    const ports = (await freePorts(2)) as [number, number];
    const peerUrl = `http://127.0.0.1:${ports[1]}`;
    const bootstrap = `--name n1 --initial-cluster n1=${peerUrl} --initial-advertise-peer-urls ${peerUrl}`;
    await etcdctl(`snapshot restore ${file} --data-dir ${dataDir} ${bootstrap}`);
    restored = await ServerProcess.start({ binary: "etcd", ports, dataDir });
    const [wanted, found] = await Promise.all([server, restored].map(listAll));
    return listings.flatMap((command, i) => {
      const isSame = found![i]!.length > 0 && found![i] === wanted![i];
      return isSame ? [] : [`${command}\n--- before\n${wanted![i]}\n--- restored\n${found![i]}`];
    });
  } catch (error) {
    return [String(error)];
  } finally {
    await Promise.all([server.stop(), restored?.stop()]);
    rmSync(folder, { recursive: true, force: true });
  }
}

function listAll(server: ServerProcess): Promise<string[]> {
  return Promise.all(listings.map((command) => etcdctl(command, server)));
}

/** Runs etcdctl and returns its stdout with the server's address removed. Throws if the exit code is not 0. */
async function etcdctl(command: string, server?: ServerProcess): Promise<string> {
  const endpoint = server === undefined ? [] : ["--endpoints", server.endpoint];
  const { code, stdout, stderr } = await runProgram("etcdctl", [...endpoint, ...command.split(" ")]);
  if (code !== 0) throw new Error(`etcdctl ${command} ended with ${code}\n${stdout}${stderr}`);
  return stdout.replaceAll(server?.endpoint ?? "", "");
}
