/**
 * Assertions that stay on in production. A failed one is a bug, never an operational error:
 * the process stops instead of continuing with inconsistent state.
 */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/**
 * Throws an `AssertionError` unless the condition holds. Pass a function as `message` if the text is costly to build.
 */
export function assert(condition: boolean, message: string | (() => string)): asserts condition {
  if (condition) return;
  throw new AssertionError(typeof message === "string" ? message : message());
}

/**
 * Returns a value that an invariant guarantees. Throws an `AssertionError` that names the invariant if it is undefined.
 */
export function required<Value>(value: Value | undefined, invariant: string): Value {
  assert(value !== undefined, invariant);
  return value;
}
