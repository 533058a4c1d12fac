/** The default destination of an embedded server's warnings. */

/** Emits a process warning named `EtcdWarning`, which Node prints to stderr. */
export function emitWarning(message: string): void {
  process.emitWarning(message, "EtcdWarning");
}
