/** Emits a client's warnings when the user has not set `onWarning`. */

/** Emits a process warning named `EtcdWarning`, which Node prints to stderr. */
export function emitWarning(message: string): void {
  process.emitWarning(message, "EtcdWarning");
}
