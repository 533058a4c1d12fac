/**
 * Validates single arguments, for callers without a type checker. Each check returns the value in its canonical form.
 * It throws a TypeError for the wrong kind of value, and a RangeError for a value out of range. Nothing is coerced
 * unless the meaning is certain.
 */
import { encodeText } from "@etcd-ts/proto";

/**
 * A function that validates an argument and returns it in its canonical form, or throws an error that names the
 * argument.
 */
export type Check<Value> = (value: unknown, name: string) => Value;

const decimal = /^-?\d{1,20}$/;
const loneSurrogate = /\p{Surrogate}/u;

/**
 * Returns the TypeError for an argument of the wrong kind. The message never includes the value, which may be a secret.
 */
export function wrongType(name: string, { wanted, value }: { wanted: string; value: unknown }): TypeError {
  return new TypeError(`${name} must be ${wanted}, but is ${kindOf(value)}`);
}

function kindOf(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== "object") return `of type ${typeof value}`;
  if (isThenable(value)) return "a Promise (is an await missing?)";
  return `an instance of ${(value.constructor as { name?: string } | undefined)?.name ?? "Object"}`;
}

function isThenable(value: object): boolean {
  return typeof (value as { then?: unknown }).then === "function";
}

/** Whether a value is a Uint8Array or a Buffer, also from another realm such as a Jest sandbox. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array";
}

/**
 * Whether a value is an object with named properties, and not an iterable (such as an array, Map or Uint8Array) or a
 * promise.
 */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !(Symbol.iterator in value) && !isThenable(value);
}

/** Returns the value if it is an object with named properties. Throws otherwise. */
export const checkRecord: Check<Readonly<Record<string, unknown>>> = (value, name) => {
  if (!isRecord(value)) throw wrongType(name, { wanted: "an object", value });
  return value;
};

/** Returns the value if it is a string, even an empty one. Throws otherwise. */
export const checkString: Check<string> = (value, name) => {
  if (typeof value !== "string") throw wrongType(name, { wanted: "a string", value });
  return value;
};

/** Returns the value if it is a string that can be sent in a gRPC header. Throws otherwise. */
export const checkHeaderValue: Check<string> = (value, name) => {
  const text = checkString(value, name);
  if (!/^[ -~]*$/.test(text)) throw new RangeError(`${name} must be printable ASCII, without a line break`);
  return text;
};

/** Validates a list of strings, and returns a copy of it as an array. */
export const checkStrings: Check<string[]> = (value, name) => {
  if (typeof value !== "object" || value === null || !(Symbol.iterator in value)) {
    throw wrongType(name, { wanted: "an array of strings", value });
  }
  return Array.from(value as Iterable<unknown>, (item, index) => checkString(item, `${name}[${index}]`));
};

/**
 * Encodes a string as UTF-8, or returns a Uint8Array without copying it. The result must be used at once and never
 * changed.
 */
export const borrowBytes: Check<Uint8Array> = (value, name) => {
  if (typeof value === "string") {
    // Reject lone surrogates. UTF-8 encoding would turn each into U+FFFD, so different strings would become the same
    // bytes.
    if (loneSurrogate.test(value)) throw new RangeError(`${name} contains a lone surrogate, which UTF-8 cannot encode`);
    return encodeText(value);
  }
  if (!isBytes(value)) throw wrongType(name, { wanted: "a string or a Uint8Array", value });
  // Copy an empty array to detect a detached (transferred) buffer, which also has length 0 but throws when it is
  // copied.
  return value.length === 0 ? new Uint8Array(value) : value;
};

/**
 * Encodes a string as UTF-8, or copies a Uint8Array, so that later changes to the argument do not affect the result.
 */
export const copyBytes: Check<Uint8Array> = (value, name) => {
  const bytes = borrowBytes(value, name);
  return bytes === value ? new Uint8Array(bytes) : bytes;
};

/** Returns the value as a boolean. Accepts true, false, 0 and 1, and throws otherwise. */
export const checkBoolean: Check<boolean> = (value, name) => {
  if (typeof value === "boolean") return value;
  if (value === 0 || value === 1) return value === 1;
  throw wrongType(name, { wanted: "a boolean", value });
};

/** Validates a safe integer, given as a number, a bigint or a decimal string, and returns it as a number. */
export const checkInteger: Check<number> = (value, name) => {
  if (typeof value !== "number" && typeof value !== "bigint" && !(typeof value === "string" && decimal.test(value))) {
    throw wrongType(name, { wanted: "an integer", value });
  }
  const integer = Number(value);
  if (!Number.isSafeInteger(integer)) throw new RangeError(`${name} must be a safe integer, but is ${value}`);
  return integer;
};

/** Validates a non-negative integer, such as a revision, a limit or a TTL, and returns it as a number. */
export const checkCount: Check<number> = (value, name) => {
  const count = checkInteger(value, name);
  if (count < 0) throw new RangeError(`${name} must not be negative, but is ${count}`);
  return count;
};

/** Validates the TTL of a key, in seconds. Rejects 0, which other stores take to mean that the key never expires. */
export const checkTtl: Check<number> = (value, name) => {
  const seconds = checkInteger(value, name);
  if (seconds < 1) throw new RangeError(`${name} must be at least 1, but is ${seconds}`);
  return seconds;
};

/**
 * Validates a signed or unsigned 64-bit id, given as a bigint, a safe integer or a decimal string, and returns it as a
 * bigint.
 */
export const checkId: Check<bigint> = (value, name) => {
  if (typeof value === "number") return BigInt(checkInteger(value, name));
  if (typeof value !== "bigint" && !(typeof value === "string" && decimal.test(value))) {
    throw wrongType(name, { wanted: "a bigint or a decimal string", value });
  }
  const id = BigInt(value);
  if (id < -(2n ** 63n) || id >= 2n ** 64n) throw new RangeError(`${name} must fit in 64 bits, but is ${id}`);
  return id;
};

/** Validates that the value is a lease or a lease id, and returns the id. */
export const checkLease: Check<bigint> = (value, name) =>
  isRecord(value) ? checkId(value["id"], `${name}.id`) : checkId(value, name);

/**
 * Validates a duration in milliseconds, given as a number or a decimal string, and returns it as a number. It may be
 * negative or infinite.
 */
export const checkMilliseconds: Check<number> = (value, name) => {
  if (typeof value === "string" && decimal.test(value)) return Number(value);
  if (typeof value !== "number") throw wrongType(name, { wanted: "a number of milliseconds", value });
  if (Number.isNaN(value)) throw new RangeError(`${name} must be a number of milliseconds, but is NaN`);
  return value;
};

/** Returns the value if it is an AbortSignal, even one from another realm. Throws otherwise. */
export const checkSignal: Check<AbortSignal> = (value, name) => {
  if (!isRecord(value) || typeof value["aborted"] !== "boolean" || typeof value["addEventListener"] !== "function") {
    throw wrongType(name, { wanted: "an AbortSignal", value });
  }
  return value as unknown as AbortSignal;
};

/** Throws unless a value is a function. */
export function checkFunction(value: unknown, name: string): void {
  if (typeof value !== "function") throw wrongType(name, { wanted: "a function", value });
}

/** Returns a check that accepts only the strings in `choices`. */
export function oneOf<const Choice extends string>(choices: readonly Choice[]): Check<Choice> {
  return (value, name) => {
    const text = checkString(value, name);
    if (choices.includes(text as Choice)) return text as Choice;
    throw new RangeError(`${name} must be one of ${choices.join(", ")}, but is ${JSON.stringify(text)}`);
  };
}
