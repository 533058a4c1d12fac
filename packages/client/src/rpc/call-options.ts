/** The options that every call takes, and their checks. */
import {
  type Check,
  checkBoolean,
  checkHeaderValue,
  checkMilliseconds,
  checkRecord,
  checkSignal,
  checkString,
  isBytes,
  optionsCheck,
} from "../arguments/index.ts";

/** Options that any call takes, whatever it asks for. */
export interface CallOptions {
  /** Ends the call when it aborts; it fails with `canceled` then, and the signal's reason as `cause`. */
  readonly signal?: AbortSignal | undefined;
  /** Time for the whole call, attempts at other members included; then it fails with `deadlineExceeded`. */
  readonly timeoutMs?: number | undefined;
  /** Asks this member and no other. */
  readonly endpoint?: string | undefined;
  /** Members that have lost their leader refuse the call, or end the stream, instead of letting it wait. */
  readonly requireLeader?: boolean | undefined;
  /** More metadata for the request's header. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

const checkMetadata: Check<Record<string, string>> = (value, name) => {
  const entries = Object.entries(checkRecord(value, name)).map(([key, item]): [string, unknown] => {
    if (!/^[\w.-]+$/.test(key)) throw new RangeError(`${JSON.stringify(key)} is not a valid metadata name`);
    const isBinary = key.endsWith("-bin") && isBytes(item);
    return [key, isBinary ? new Uint8Array(item) : checkHeaderValue(item, `${name}.${key}`)];
  });
  return Object.fromEntries(entries) as Record<string, string>;
};

/** Returns a checked copy of the call options in an object, without its other properties. */
export const checkCallOptions: (options: unknown) => CallOptions = optionsCheck(
  {
    signal: checkSignal,
    timeoutMs: checkMilliseconds,
    endpoint: checkString,
    requireLeader: checkBoolean,
    metadata: checkMetadata,
  },
  { timeout: "use timeoutMs", deadline: "use timeoutMs" },
);
