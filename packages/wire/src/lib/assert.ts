/**
 * Assertions that stay enabled in production. A failure is a bug in this package or its caller, and never something a
 * peer can trigger: invalid network input is reported through return values, not exceptions.
 */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Throws an `AssertionError` with the given message unless the condition holds. */
export function assert(condition: boolean, message: string): asserts condition {
  if (condition) return;
  throw new AssertionError(message);
}
