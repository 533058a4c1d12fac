/**
 * Finds out when the certificates of a connection expire. The connection stays open after that, but its client cannot
 * reconnect.
 */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

/**
 * Returns the wall time at which the server's or the client's certificate expires, whichever is first; undefined
 * without TLS.
 */
export function connectionExpiryMs(socket: Socket): number | undefined {
  if (!(socket instanceof TLSSocket)) return undefined;

  const certificates = [socket.getX509Certificate(), socket.getPeerX509Certificate()];
  const times = certificates.flatMap((certificate) => (certificate ? [Date.parse(certificate.validTo)] : []));

  // A date that is missing or unreadable counts as expired.
  const firstMs = Math.min(...times);
  return Number.isFinite(firstMs) ? firstMs : 0;
}
