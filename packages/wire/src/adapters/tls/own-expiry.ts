/**
 * Explains a failed connection by the expiry of the client's own certificate. A server that rejects the certificate
 * only closes the connection, or sends an alert that names no file.
 */
import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";

/** Matches the error codes of a connection that the server has closed, with or without a TLS alert. */
const closedByServer = /^(ECONNRESET|EPIPE|EPROTO|ERR_SSL_.*ALERT.*)$/;

/** Returns why a client's certificate chain is not valid now, or undefined if it is. `file` may be empty. */
export function validityProblem(chain: readonly X509Certificate[], file: string): string | undefined {
  const subject = file === "" ? "the client certificate" : `the client certificate in ${file}`;
  const [leaf] = chain;
  if (leaf === undefined) return undefined;

  const from = new Date(leaf.validFrom);
  const to = new Date(leaf.validTo);
  if (to.getTime() < Date.now()) return `${subject} expired at ${to.toISOString()}`;
  if (from.getTime() > Date.now()) return `${subject} is not valid before ${from.toISOString()}`;
  return undefined;
}

/**
 * Makes `problem` the socket's error if the server closes the connection before it has sent any data. The connection is
 * still tried, because a server that does not verify clients accepts it.
 */
export function blameOnRejection(socket: TLSSocket, problem: string): void {
  socket.once("end", () => {
    if (socket.bytesRead === 0) socket.destroy(new Error(problem));
  });
  socket.on("error", (error: NodeJS.ErrnoException) => {
    if (socket.bytesRead === 0 && closedByServer.test(error.code ?? ""))
      error.message = `${problem} (${error.message})`;
  });
}
