/** Checks that clients without a permitted identity are denied access to a cluster that `etcdutl init` wrote. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:https";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, readTlsFiles, type TlsFiles } from "../../harness/index.ts";
import { type GeneratedCluster, putOnce } from "./generated-cluster.ts";

const pollMs = 25;

/** Returns the TLS files of a client that presents a member's own server or peer certificate to a client port. */
export function memberFiles(
  cluster: GeneratedCluster,
  { name, certificate }: { name: string; certificate: "server" | "peer" },
): TlsFiles {
  const tls = join(cluster.copyOf(name), "tls");
  return {
    ca: join(tls, "client-ca.crt"),
    cert: join(tls, `${certificate}.crt`),
    key: join(tls, `${certificate}.key`),
  };
}

/**
 * A client that tries to put a key on every endpoint until it is stopped. Its certificate passes TLS verification but
 * names no existing user, so only authentication keeps it out.
 */
export class Outsider {
  readonly #loops: Promise<void>[];
  readonly #deniedBy = new Set<string>();
  #attempts = 0;
  #successes = 0;
  #isStopped = false;

  constructor(endpoints: readonly string[], files: TlsFiles) {
    this.#loops = endpoints.map((endpoint) => this.#poll(endpoint, files));
  }

  /**
   * Waits until every endpoint has denied a request, and asserts that none ever succeeded. Returns the number of
   * attempts.
   */
  async expectKeptOut(): Promise<number> {
    const isDecided = () => this.#successes > 0 || this.#deniedBy.size === this.#loops.length;
    await eventually("every member denies the outsider", async () => isDecided() || undefined, 120_000);
    await this.stop();

    assert.equal(this.#successes, 0, "a request without a permitted identity succeeded");
    return this.#attempts;
  }

  /** Stops polling, and waits for the last attempts. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #poll(endpoint: string, files: TlsFiles): Promise<void> {
    while (!this.#isStopped) {
      this.#attempts++;
      try {
        await putOnce(endpoint, { files, key: "outsider" });
        this.#successes++;
      } catch (error) {
        if (String(error).includes("permission denied")) this.#deniedBy.add(endpoint);
      }
      await sleep(pollMs);
    }
  }
}

/**
 * Asserts that a member's client port accepts the admin's certificate, and that both ports reject certificates not
 * meant for them.
 */
export async function expectSeparatePorts(
  cluster: GeneratedCluster,
  { name, client, peer }: { name: string; client: string; peer: string },
): Promise<void> {
  const admin = cluster.filesOf("admin");
  const ofServer = memberFiles(cluster, { name, certificate: "server" });
  const ofPeer = memberFiles(cluster, { name, certificate: "peer" });
  const peerCa = join(cluster.copyOf(name), "tls/peer-ca.crt");

  await putOnce(client, { files: admin, key: "admin" });
  for (const files of [undefined, ofServer, ofPeer])
    await assert.rejects(putOnce(client, { files, key: "outsider" }), /UNAVAILABLE/);

  for (const files of [admin, ofServer])
    await assert.rejects(
      statusOf(`https://${peer}/members`, { ...files, ca: peerCa }),
      /ECONNRESET|socket hang up|alert/,
    );
}

/** Resolves with the HTTP status of a GET over a new connection. */
export async function statusOf(url: string, files: TlsFiles): Promise<number> {
  const [response] = await once(get(url, { ...readTlsFiles(files), agent: false }), "response");
  response.resume();
  return response.statusCode;
}
