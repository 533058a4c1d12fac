/** The errors with which Node's sockets fail to connect. */

/**
 * Gives a failure to connect its reason, and returns the same error, so that it can also be an `error` listener. If a
 * name has several addresses, Node reports their errors in an `AggregateError` that has no message.
 */
export function withReason(error: Error): Error {
  if (error instanceof AggregateError && error.message === "")
    error.message = (error.errors as readonly Error[]).map(({ message }) => message).join(", ");
  return error;
}
