/**
 * The setup of a production cluster: mutual TLS for clients and peers, and administration with `etcdctl` and root's
 * certificate.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { bin, type ClusterMember, type ClusterOptions, tlsFilesIn } from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";

/** Runs `etcdctl` against one member. Resolves with its output, and rejects if it fails. */
export type Etcdctl = (member: ClusterMember, args: readonly string[]) => Promise<string>;

/**
 * Creates a CA and certificates for the members, root and one more user in `dir`. Returns the options of a cluster that
 * uses them.
 */
export async function prepareMutualTls(dir: string, user: string): Promise<ClusterOptions> {
  await makeCa(dir, "ca");
  for (const name of ["member", "root", user]) await makeCert(dir, name, "ca");

  const tls = tlsFilesIn(dir, "member");
  // Frequent snapshots truncate the log, so that a rebuilt member must fetch its state from a peer.
  const flags = ["--log-level", "warn", "--snapshot-count", "200", "--snapshot-catchup-entries", "100"];
  return { clientTls: tls, peerTls: tls, flags, startTimeoutMs: 120_000 };
}

/** Returns a function that runs `etcdctl` with the root user's certificate from `dir`. */
export function etcdctlAsRoot(dir: string): Etcdctl {
  const { ca, cert, key } = tlsFilesIn(dir, "root");

  return async ({ clientUrl }, args) => {
    const all = ["--endpoints", clientUrl, "--cacert", ca, "--cert", cert, "--key", key, ...args];
    const { stdout } = await promisify(execFile)(bin("etcdctl"), all, { maxBuffer: 256 * 1024 * 1024 });
    return stdout;
  };
}
