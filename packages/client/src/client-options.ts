/** The options of a client, and their checks. */
import type { TlsOptions } from "./adapters/index.ts";
import {
  type Check,
  checkBoolean,
  checkFunction,
  checkHeaderValue,
  checkMilliseconds,
  checkRecord,
  checkString,
  checkStrings,
  copyBytes,
  optionsCheck,
  unusedOptions,
} from "./arguments/index.ts";
import type { ClientPorts, ClockJumps } from "./ports/index.ts";
import type { Identity, OpenTelemetry } from "./rpc/index.ts";

/** Connection and authentication options of a client. Only `endpoints` is required. */
export interface EtcdClientOptions {
  /**
   * Member addresses: `http://host:2379`, `https://…`, `host:port`, `unix:///path`. With several, the client fails
   * over.
   */
  readonly endpoints: string | readonly string[];
  /** TLS settings. If set, endpoints without a scheme use TLS. An `http://` endpoint does not, and causes a warning. */
  readonly tls?: TlsOptions;
  /** A user name and password (the client re-authenticates when its token expires), or a fixed token. */
  readonly auth?: Identity;
  /** A prefix that is added to keys in requests and removed in responses. `call`, `stream` and `access` ignore it. */
  readonly namespace?: string | Uint8Array;
  /** Timeout for connecting to a member. Default: 5 s; 0 disables it. */
  readonly connectTimeoutMs?: number;
  /** How long a call without `timeoutMs` is retried while no member is available. Default: 10 s. */
  readonly retryTimeoutMs?: number;
  /**
   * Idle time after which a connection with open calls is pinged. Default: 10 s; 0 disables pings. By default, members
   * reject intervals under 5 s.
   */
  readonly keepaliveIntervalMs?: number;
  /** Timeout of a keepalive ping, after which the connection is closed. Default: 5 s; 0 disables it. */
  readonly keepaliveTimeoutMs?: number;
  /**
   * Whether to also ping a connection without open calls. Default: false, because a member closes it after a few such
   * pings.
   */
  readonly keepaliveWithoutCalls?: boolean;
  /**
   * Whether writes of keys and leases carry request IDs where the cluster supports them. A write is then sent to
   * another member if its own fails, freezes or is cut off, and is still applied at most once. Default: true.
   */
  readonly requestIds?: boolean;
  /**
   * Called once for each likely mistake, such as an option that has no effect, and for a failed release of a lock. By
   * default, only the mistakes are reported, with `process.emitWarning`.
   */
  readonly onWarning?: (message: string) => void;
  /**
   * The exports of `@opentelemetry/api`. Each request, except those of streams, then gets a span, whose context is sent
   * to the member.
   */
  readonly openTelemetry?: OpenTelemetry;
  /** Replaces the clock, the random source or the transport, for example to reach a member in the same process. */
  readonly ports?: Partial<ClientPorts>;
}

const checkDuration: Check<number> = (value, name) => {
  const durationMs = checkMilliseconds(value, name);
  if (durationMs < 0) throw new RangeError(`${name} must not be negative, but is ${durationMs}`);
  return durationMs;
};

const checkLimit: Check<number> = (value, name) => checkDuration(value, name) || Number.POSITIVE_INFINITY;
const checkPem: Check<string | Uint8Array> = (value, name) =>
  typeof value === "string" ? value : copyBytes(value, name);

const checkTlsFields = optionsCheck({
  ca: (value, name) => (Array.isArray(value) ? value.map((item) => checkPem(item, name)) : checkPem(value, name)),
  cert: checkPem,
  key: checkPem,
  passphrase: checkString,
  serverName: checkString,
  insecureSkipVerify: checkBoolean,
});

const checkTls: Check<TlsOptions | undefined> = (value, name) => {
  if (typeof value === "boolean") return value ? {} : undefined;
  return checkTlsFields(checkRecord(value, name));
};

const checkPorts = optionsCheck({
  clock: (value, name) => {
    const clock = checkRecord(value, name);
    for (const method of ["nowMs", "setTimer", "endOfTurn"]) checkFunction(clock[method], `${name}.${method}`);
    return value as ClientPorts["clock"];
  },
  transport: (value, name) => {
    checkFunction(checkRecord(value, name)["connect"], `${name}.connect`);
    return value as ClientPorts["transport"];
  },
  clockJumps: (value, name) => {
    checkFunction(checkRecord(value, name)["subscribe"], `${name}.subscribe`);
    return value as ClockJumps;
  },
  random: (value, name) => {
    checkFunction(value, name);
    return value as ClientPorts["random"];
  },
  dateMs: (value, name) => {
    checkFunction(value, name);
    return value as () => number;
  },
  randomId: (value, name) => {
    checkFunction(value, name);
    return value as () => string;
  },
});

/**
 * Checks credentials and copies them. Returns undefined if all fields are undefined, as with unset environment
 * variables.
 */
export const checkIdentity: Check<Identity | undefined> = (value, name) => {
  if (value === undefined || value === null) return undefined;

  const given = checkRecord(value, name);
  const { username, password, token } = given;
  if ([username, password, token, ...Object.values(given)].every((item) => item === undefined)) return undefined;

  const fixed = token === undefined ? undefined : { token: checkString(token, `${name}.token`) };
  if (fixed !== undefined && password === undefined) return fixed;

  return {
    ...fixed,
    username: checkString(username, `${name}.username`),
    password: checkString(password, `${name}.password`),
  };
};

const checkFields = optionsCheck(
  {
    tls: checkTls,
    auth: (value, name) => {
      const identity = checkIdentity(value, name);
      if (identity !== undefined && "token" in identity) checkHeaderValue(identity.token, `${name}.token`);
      return identity;
    },
    namespace: copyBytes,
    connectTimeoutMs: checkLimit,
    retryTimeoutMs: checkDuration,
    keepaliveIntervalMs: checkLimit,
    keepaliveTimeoutMs: checkLimit,
    keepaliveWithoutCalls: checkBoolean,
    requestIds: checkBoolean,
    onWarning: (value, name) => {
      checkFunction(value, name);
      return value as (message: string) => void;
    },
    openTelemetry: (value, name) => {
      const { trace } = checkRecord(value, name);
      checkFunction(checkRecord(trace, `${name}.trace`)["getTracer"], `${name}.trace.getTracer`);
      return value as OpenTelemetry;
    },
    ports: (value, name) => checkPorts(checkRecord(value, name)),
  },
  { credentials: "use tls", username: "use auth: { username, password }" },
);

/** Validates a client's options, and returns a copy of them with the endpoints as a list. */
export function checkClientOptions(options: unknown): ReturnType<typeof checkFields> & { endpoints: string[] } {
  const { endpoints: given } = checkRecord(options, "options");
  const endpoints = typeof given === "string" ? splitEndpoints(given) : checkStrings(given, "endpoints");
  if (endpoints.length === 0) throw new RangeError("a client needs an endpoint");
  return { ...checkFields(options), endpoints };
}

/** Splits a comma-separated list, and drops the blank items that a trailing comma leaves. */
function splitEndpoints(list: string): string[] {
  return list.split(",").filter((endpoint) => endpoint.trim() !== "");
}

/** Returns a warning for each of a client's options that has no effect. */
export function unusedClientOptions(options: EtcdClientOptions): string[] {
  const { tls, auth } = options;
  const isPairIncomplete = Boolean(tls?.cert) !== Boolean(tls?.key);

  return [
    ...unusedOptions(options, { call: "EtcdClient", uses: ["endpoints", ...checkFields.names] }),
    ...unusedOptions(tls, { call: "tls", uses: checkTlsFields.names }),
    ...unusedOptions(auth, { call: "auth", uses: ["username", "password", "token"] }),
    ...(isPairIncomplete ? ["tls sends no client certificate: set both cert and key"] : []),
  ];
}
