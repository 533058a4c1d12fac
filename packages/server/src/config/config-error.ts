/** The error with which the parsers of this folder refuse a setting. Its message is shown to the user. */

/** How a refusal is reported. */
export interface RefusalForm {
  /** Whether Go's flag package would report it, which prints the usage and exits with code 2. */
  readonly isMistyped?: boolean;
  /** The name of the flag, if the reason is that there is no such flag. */
  readonly unknownFlag?: string;
}

/** A flag, environment variable or config file that cannot be used. */
export class ConfigError extends Error {
  readonly form: RefusalForm;

  constructor(message: string, form: RefusalForm = {}) {
    super(message);
    this.form = form;
  }
}

/** Returns the error for a malformed flag or value. */
export function mistyped(message: string): ConfigError {
  return new ConfigError(message, { isMistyped: true });
}

/** Returns the result of `read`. If that throws, throws a `ConfigError` with `context` before the reason. */
export function inContext<Value>(context: string, read: () => Value, form?: RefusalForm): Value {
  try {
    return read();
  } catch (error) {
    throw new ConfigError(`${context}: ${(error as Error).message}`, form);
  }
}
