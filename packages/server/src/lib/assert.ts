/**
 * Assertions that stay on in production. A failed one is a bug of ours, never an operating error:
 * the process stops rather than going on with state it no longer understands.
 */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Throws an `AssertionError` unless the condition holds. Pass a function as `message` if the text is costly to build. */
export function assert(condition: boolean, message: string | (() => string)): asserts condition {
  if (condition) return;
  throw new AssertionError(typeof message === "string" ? message : message());
}
