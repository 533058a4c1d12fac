/** Returns a thrown value as an `Error`, for a callback that takes only those. */
export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
