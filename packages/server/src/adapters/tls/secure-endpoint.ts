/** Verifies with a TLS handshake that a server's certificate is valid for a domain. */
import { TlsDialer } from "@etcd-ts/wire/node";

/** Timeout for the TLS handshake. */
const handshakeTimeoutMs = 10_000;

/** Resolves to undefined if the server's certificate is valid for the domain, otherwise to the error. */
export function provesDomain(
  { host, port }: { readonly host: string; readonly port: number },
  { domain, trustedCaFile }: { readonly domain: string; readonly trustedCaFile: string },
): Promise<Error | undefined> {
  const dialer = new TlsDialer({ caFile: trustedCaFile, serverName: domain });

  return new Promise((resolve) => {
    const socket = dialer.connect({ host, port, timeout: handshakeTimeoutMs });
    socket.once("secureConnect", () => {
      // If the socket is destroyed, the dialer has rejected the certificate, and an `error` event follows.
      if (socket.destroyed) return;

      resolve(undefined);
      socket.destroy();
    });
    socket.once("timeout", () => socket.destroy(new Error(`TLS handshake timed out after ${handshakeTimeoutMs} ms`)));
    socket.once("error", resolve);
  });
}
