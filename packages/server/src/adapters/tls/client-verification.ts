/**
 * Reads whether OpenSSL trusts a client certificate. Outside of its own TLS server, Node exposes that result only
 * through an internal handle, which any Node release may change. A listener therefore starts only after a test
 * handshake has shown that the handle reports an untrusted certificate as an error.
 */
import { once } from "node:events";
import type { Socket } from "node:net";
import { duplexPair } from "node:stream";
import { connect, createSecureContext, TLSSocket } from "node:tls";
import type { KeyPair } from "@etcd-ts/wire/node";

const handshakeTimeoutMs = 30_000;

interface Verified {
  readonly _handle: { verifyError(): NodeJS.ErrnoException | null | undefined };
}

/**
 * Returns the verification error of a server socket after its handshake, if any. Throws if Node lacks the internal API.
 */
export function verificationErrorOf(socket: TLSSocket): NodeJS.ErrnoException | undefined {
  return (socket as unknown as Verified)._handle.verifyError() ?? undefined;
}

/**
 * A self-test of client certificate verification. Runs an in-memory handshake with a server that trusts no CA, and
 * throws unless `verificationErrorOf` rejects the client certificate.
 */
export async function checkClientVerification({ chain, key }: KeyPair): Promise<void> {
  const identity = { cert: chain.join(""), key: key.export({ type: "pkcs8", format: "pem" }) };
  const secureContext = createSecureContext({ ...identity, ca: [], ciphers: "DEFAULT:@SECLEVEL=1" });
  const [near, far] = duplexPair();
  const server = new TLSSocket(near as Socket, { isServer: true, secureContext, requestCert: true });
  const client = connect({ socket: far, secureContext, rejectUnauthorized: false });
  server.on("error", () => {});
  client.on("error", (error: Error) => server.destroy(error));

  try {
    await once(server, "secure", { signal: AbortSignal.timeout(handshakeTimeoutMs) });
    if (typeof verificationErrorOf(server)?.code !== "string") throw new Error("an untrusted certificate was accepted");
  } catch (error) {
    const problem = `cannot verify client certificates on Node ${process.version} (${(error as Error).message})`;
    throw new Error(`${problem}: use another release of Node, or upgrade etcd-ts`, { cause: error });
  } finally {
    client.destroy();
    server.destroy();
  }
}
