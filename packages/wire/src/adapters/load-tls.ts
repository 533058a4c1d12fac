/** Loads Node's TLS and cryptography on first use, which spares a short program without TLS a tenth of its start. */
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";

/** Returns Node's module `node:tls`, which the first call loads. */
export function nodeTls(): typeof import("node:tls") {
  return process.getBuiltinModule("node:tls");
}

/** Returns Node's module `node:crypto`, which the first call loads. */
export function nodeCrypto(): typeof import("node:crypto") {
  return process.getBuiltinModule("node:crypto");
}

/** Returns whether a socket uses TLS, without loading that module. */
export function isTlsSocket(socket: Socket): socket is TLSSocket {
  return "encrypted" in socket && socket.encrypted === true;
}
