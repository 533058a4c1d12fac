/** Checks by a handshake whether a server proves that it belongs to a domain. */
import { readFileSync } from "node:fs";
import { connect } from "node:tls";

/** Longest handshake that is waited for. */
const handshakeTimeoutMs = 10_000;

/** Resolves to nothing when the server's certificate is good for the domain, else to what is wrong. */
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
