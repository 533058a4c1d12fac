/** Verifies with a TLS handshake that a server's certificate is valid for a domain. */
import { readFileSync } from "node:fs";
import { connect } from "node:tls";

/** Timeout for the TLS handshake. */
const handshakeTimeoutMs = 10_000;

/** Resolves to undefined if the server's certificate is valid for the domain, otherwise to the error. */
export function provesDomain(
  { host, port }: { readonly host: string; readonly port: number },
  { domain, trustedCaFile }: { readonly domain: string; readonly trustedCaFile: string },
): Promise<Error | undefined> {
  const ca = trustedCaFile === "" ? {} : { ca: readFileSync(trustedCaFile), allowPartialTrustChain: true };
  return new Promise((resolve) => {
    const socket = connect({ host, port, servername: domain, timeout: handshakeTimeoutMs, ...ca }, () => {
      resolve(undefined);
      socket.destroy();
    });
    socket.once("timeout", () => socket.destroy(new Error(`TLS handshake timed out after ${handshakeTimeoutMs} ms`)));
    socket.once("error", resolve);
  });
}
