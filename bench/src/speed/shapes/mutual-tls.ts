/** Sets up mutual TLS for clients and between members, as kubeadm does. Needs `openssl` on the PATH. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RangeRequest, services } from "@etcd-ts/proto";
import { eventually, makeCa, makeCert, ProcessCluster, readTlsFiles, type TlsFiles, tlsFilesIn } from "@etcd-ts/test";
import { callUnary, type LoadClient } from "../../generator/load-client.ts";
import { addResidents } from "../../generator/resident-clients.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { quotaFlag, targetOf } from "../../measuring/servers.ts";

const startTimeoutMs = 60_000;
let created: Promise<TlsFiles> | undefined;

/** Returns the one certificate that all members and clients share. It is created on first use, and removed at exit. */
export function sharedCertificate(): Promise<TlsFiles> {
  created ??= createCertificate();
  return created;
}

/** Bootstraps a cluster and waits until every member serves linearizable reads. */
export async function startWithMutualTls(
  binary: string,
  { members, flags = [] }: { members: number; flags?: readonly string[] },
): Promise<ProcessCluster> {
  const tls = await sharedCertificate();
  const cluster = await ProcessCluster.plan(members, {
    binary,
    clientTls: tls,
    peerTls: tls,
    flags: [quotaFlag, ...flags],
  });

  try {
    for (const member of cluster.members) await cluster.spawn(member);

    // Wait with a read instead of polling /health. Polling would load HTTP code that these loads never use, and so
    // distort the memory measurement.
    for (const server of cluster.processes) {
      await eventually("a member serves", async () => !server.alive || read(server.endpoint), startTimeoutMs);
      if (!server.alive) throw new Error(`a member did not start: ${server.output}`);
    }
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

/** Starts a cluster as `startWithMutualTls` does, and adds the watchers and the lease that a real cluster has. */
export async function startForSaturation(...args: Parameters<typeof startWithMutualTls>): Promise<ProcessCluster> {
  const cluster = await startWithMutualTls(...args);
  try {
    await addResidents(targetOf(cluster).endpoints, { tls: readTlsFiles(await sharedCertificate()) });
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

/** Opens a connection with the client certificate. */
export async function connectWithMutualTls(endpoint: string): Promise<LoadClient> {
  return connectWire(endpoint, { tls: readTlsFiles(await sharedCertificate()) });
}

async function read(endpoint: string): Promise<boolean> {
  const client = await connectWithMutualTls(endpoint);
  try {
    const request = RangeRequest.encode(RangeRequest.create({ key: Buffer.from("a") }));
    return await callUnary(client, { path: services.KV.Range.path, request, read: () => true });
  } finally {
    client.close();
  }
}

async function createCertificate(): Promise<TlsFiles> {
  const dir = mkdtempSync(join(tmpdir(), "etcd-bench-tls-"));
  process.once("exit", () => rmSync(dir, { recursive: true, force: true }));

  await makeCa(dir, "ca");
  await makeCert(dir, "bench", "ca");
  return tlsFilesIn(dir, "bench");
}
