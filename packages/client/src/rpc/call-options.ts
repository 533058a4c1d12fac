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
  type OptionsCheck,
  optionsCheck,
  type Usage,
} from "../arguments/index.ts";

/** Options that most calls accept: cancellation, timeout, routing and metadata. */
export interface CallOptions {
  /** Cancels the call when aborted. The call fails with `canceled`, and the signal's reason is the error's `cause`. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Timeout for the whole call, including retries at other members. On expiry the call fails with `deadlineExceeded`.
   */
  readonly timeoutMs?: number | undefined;
  /** The only endpoint to send the call to. Setting it disables failover. */
  readonly endpoint?: string | undefined;
  /** Whether to fail the call or stream if the member has no leader, instead of waiting for one. */
  readonly requireLeader?: boolean | undefined;
  /** Additional gRPC metadata to send with the request. */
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

/** Validates the `CallOptions` in an object, and returns a copy of them without the object's other properties. */
export const checkCallOptions: OptionsCheck<CallOptions> = optionsCheck(
  {
    signal: checkSignal,
    timeoutMs: checkMilliseconds,
    endpoint: checkString,
    requireLeader: checkBoolean,
    metadata: checkMetadata,
  },
  { timeout: "use timeoutMs", deadline: "use timeoutMs" },
);

/**
 * Returns the `Usage`, for warnings about unused options, of a call that accepts the options `own` and all
 * `CallOptions`.
 */
export function callUsage(call: string, own: readonly string[] = []): Usage {
  return { call, uses: [...own, ...checkCallOptions.names] };
}
