/**
 * Parses a `/v2/keys` request as etcd 2.0 and later do: every parameter is validated, even if the request does not use
 * it.
 */
import { Request, readGoBoolean, type V2ErrorCode } from "@etcd-ts/proto";
import { cleanPath, namespaces, nanosOf, type V2Failure } from "../../state/v2/index.ts";
import { atMostSafe, expirationAfter, type Form, parseUnsigned, pathProblem } from "../http/index.ts";

/** A parsed `/v2/keys` request, ready to be proposed or to be served from the local tree. */
export interface KeysRequest {
  readonly request: Request;
  readonly noValueOnSuccess: boolean;
  /** `prevIndex` as it was sent. Errors quote it, and it may be too large to represent exactly in the log. */
  readonly prevIndexText: string;
}

/** The parts of an HTTP request that parsing reads. */
export interface KeysInput {
  readonly method: string;
  /** The decoded path below `/v2/keys`. */
  readonly path: string;
  readonly form: Form;
  readonly nowMs: number;
  /** Whether `noValueOnSuccess` is supported, which it was not in 2.3. */
  readonly knowsNoValue: boolean;
}

/** Parses and validates a request. Returns the parsed request, or the first validation failure. */
export function parseKeysRequest(input: KeysInput): KeysRequest | V2Failure {
  const { form, method } = input;
  if (form.error !== undefined) return problem(210, form.error);

  const path = cleanPath(
    input.path.startsWith("/") ? namespaces.keys + input.path : `${namespaces.keys}/${input.path}`,
  );
  const tooLarge = pathProblem(path);
  if (tooLarge !== undefined) return problem(210, tooLarge);

  if (form.values.size === 0 || (form.values.size === 1 && form.values.has("value"))) {
    // Fast path: most requests have no conditions to validate. Plain reads are not proposed, and need no timestamp.
    const time = method === "GET" ? 0n : nanosOf(input.nowMs);
    const val = form.values.get("value") ?? "";
    return { request: Request.create({ method, path, val, time }), noValueOnSuccess: false, prevIndexText: "" };
  }

  const reader = new FieldReader(form.values);
  const prevIndex = reader.index("prevIndex");
  const since = reader.index("waitIndex");
  const recursive = reader.flag("recursive");
  const sorted = reader.flag("sorted");
  const wait = reader.flag("wait");
  const dir = reader.flag("dir");
  const quorum = reader.flag("quorum");
  const stream = reader.flag("stream");
  if (wait && method !== "GET") reader.refuse(209, '"wait" can only be used with GET requests');

  const prevValue = form.values.get("prevValue");
  if (prevValue === "") reader.refuse(201, '"prevValue" cannot be empty');
  const noValueOnSuccess = input.knowsNoValue && reader.flag("noValueOnSuccess");
  const ttl = reader.ttl();
  const prevExist = reader.optionalFlag("prevExist");
  const refresh = reader.refresh(ttl);
  if (reader.failure !== undefined) return reader.failure;

  const request = Request.create({
    method,
    path,
    val: form.values.get("value") ?? "",
    dir,
    prevValue: prevValue ?? "",
    prevIndex,
    prevExist,
    wait,
    since,
    recursive,
    sorted,
    quorum,
    stream,
    refresh,
    time: nanosOf(input.nowMs),
    expiration: ttl === undefined ? 0n : expirationAfter(ttl, input.nowMs),
  });
  return { request, noValueOnSuccess, prevIndexText: form.values.get("prevIndex") ?? "" };
}

/** Returns whether the result of `parseKeysRequest` is a failure. */
export function isProblem(parsed: KeysRequest | V2Failure): parsed is V2Failure {
  return "code" in parsed;
}

function problem(code: V2ErrorCode, cause: string): V2Failure {
  return { code, cause, index: 0 };
}

/** Parses form parameters one by one, and records the first invalid one in `failure`. */
class FieldReader {
  readonly #values: ReadonlyMap<string, string>;
  failure: V2Failure | undefined;

  constructor(values: ReadonlyMap<string, string>) {
    this.#values = values;
  }

  refuse(code: V2ErrorCode, cause: string): void {
    this.failure ??= problem(code, cause);
  }

  index(name: string): number {
    const text = this.#values.get(name);
    if (text === undefined) return 0;
    const value = parseUnsigned(text);
    if (value === undefined) this.refuse(203, `invalid value for "${name}"`);
    return Number(atMostSafe(value ?? 0n));
  }

  flag(name: string): boolean {
    const text = this.#values.get(name);
    if (text === undefined) return false;

    const value = readGoBoolean(text);
    if (value === undefined) this.refuse(209, `invalid value for "${name}"`);
    return value === true;
  }

  optionalFlag(name: string): boolean | undefined {
    const text = this.#values.get(name);
    if (text === undefined) return undefined;

    const value = readGoBoolean(text);
    if (value === undefined) this.refuse(209, `invalid value for ${name}`);
    return value === true;
  }

  ttl(): bigint | undefined {
    const text = this.#values.get("ttl") ?? "";
    if (text === "") return undefined;
    const value = parseUnsigned(text);
    if (value === undefined) this.refuse(202, 'invalid value for "ttl"');
    return value;
  }

  refresh(ttl: bigint | undefined): boolean | undefined {
    const refresh = this.optionalFlag("refresh");
    if (refresh !== true) return refresh;
    if ((this.#values.get("value") ?? "") !== "") this.refuse(211, "A value was provided on a refresh");
    if (ttl === undefined) this.refuse(212, "No TTL value set");
    return true;
  }
}
