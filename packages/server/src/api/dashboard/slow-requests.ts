/**
 * Records the slowest requests of the last 15 minutes. The request metrics report a request only if it is slower than
 * `floorMs`, so other requests cost one comparison. `floorMs` rises as needed to keep ten requests per minute.
 */
import {
  DeleteRangeRequest,
  methodRulesOf,
  PutRequest,
  RangeRequest,
  type RequestOp,
  services,
  TxnRequest,
} from "@etcd-ts/proto";
import type { HandledCall } from "@etcd-ts/wire";
import type { Clock } from "../../ports/index.ts";
import type { NamedKeys } from "../../state/auth/index.ts";

const minuteMs = 60_000;
const minutesKept = 15;
const perMinuteMax = 10;
/** The minimum duration of a request that counts as slow. */
const leastMs = 1;
const keyBytesMax = 4_096;

/** A request that was slow. */
export interface SlowEntry {
  readonly kind: string;
  /** The first key or range in the request; undefined if there is none, or if its keys exceed `keyBytesMax`. */
  readonly keys: NamedKeys | undefined;
  readonly ms: number;
  readonly endedMs: number;
  readonly requestBytes: number;
  readonly answerBytes: number;
  readonly from: string;
  /** The authenticated user, or an empty string. */
  readonly user: string;
}

interface Minute {
  readonly number: number;
  readonly entries: SlowEntry[];
}

const { KV } = services;

/** Keeps the slowest requests of the last 15 minutes. */
export class SlowRequests {
  /** The current latency threshold in milliseconds. Faster requests are not recorded. */
  floorMs = leastMs;
  readonly #clock: Clock;
  readonly #userOf: (call: HandledCall) => string;
  /** The slow requests grouped by minute, with the current minute last. */
  readonly #minutes: Minute[] = [];

  constructor(clock: Clock, userOf: (call: HandledCall) => string) {
    this.#userOf = userOf;
    this.#clock = clock;
  }

  /** Records a finished v3 call. Its keys are copied, so that the entry does not retain the request message. */
  addCall(path: string, call: HandledCall, tookMs: number): void {
    const { message, answerBytes, peer } = call;
    const { isBlocking, hasPassword } = methodRulesOf(path);
    if (isBlocking) return;
    const name = peer.tls?.isVerified === true ? peer.tls.certificate?.commonName : undefined;
    this.#add({
      kind: path.slice(path.lastIndexOf("/") + 1),
      keys: message && copied(keysIn(path, message)),
      ms: tookMs,
      endedMs: this.#clock.wallMs(),
      requestBytes: hasPassword ? 0 : (message?.length ?? 0),
      answerBytes,
      from: name ? `${peer.address} (${name})` : peer.address,
      user: this.#userOf(call),
    });
  }

  /** Starts a new minute when the current one has ended. Call it about once a second. */
  turn(): void {
    const minute = Math.floor(this.#clock.wallMs() / minuteMs);
    if (this.#minutes.at(-1)?.number === minute) return;
    this.#minutes.push({ number: minute, entries: [] });
    if (this.#minutes.length > minutesKept) this.#minutes.shift();
    this.floorMs = leastMs;
  }

  /** The requests that are kept, the slowest first. */
  get entries(): readonly SlowEntry[] {
    const oldest = this.#clock.wallMs() - minutesKept * minuteMs;
    const all = this.#minutes.flatMap(({ entries }) => entries).filter(({ endedMs }) => endedMs > oldest);
    return all.sort((left, right) => right.ms - left.ms);
  }

  #add(entry: SlowEntry): void {
    this.turn();
    const { entries } = this.#minutes.at(-1)!;
    entries.push(entry);
    if (entries.length <= perMinuteMax) return;
    entries.sort((left, right) => right.ms - left.ms).pop();
    this.floorMs = entries.at(-1)!.ms;
  }
}

function keysIn(path: string, message: Uint8Array): NamedKeys | undefined {
  try {
    if (path === KV.Range.path) return RangeRequest.decode(message);
    if (path === KV.Put.path) return oneKey(PutRequest.decode(message));
    if (path === KV.DeleteRange.path) return DeleteRangeRequest.decode(message);
    if (path !== KV.Txn.path) return undefined;
    const { compare, success, failure } = TxnRequest.decode(message);
    return keysOfOperation([...success, ...failure][0]) ?? compare[0];
  } catch {
    // A request that does not decode is still recorded as slow.
    return undefined;
  }
}

function keysOfOperation(operation: RequestOp | undefined): NamedKeys | undefined {
  if (operation?.requestPut !== undefined) return oneKey(operation.requestPut);
  return operation?.requestRange ?? operation?.requestDeleteRange;
}

function oneKey({ key }: { readonly key: Uint8Array }): NamedKeys {
  return { key, rangeEnd: new Uint8Array(0) };
}

/**
 * Returns copies of the keys, because messages are views of network buffers; undefined if the keys are too long to show
 * in a list.
 */
function copied(keys: NamedKeys | undefined): NamedKeys | undefined {
  if (keys === undefined || keys.key.length + keys.rangeEnd.length > keyBytesMax) return undefined;
  return { key: keys.key.slice(), rangeEnd: keys.rangeEnd.slice() };
}
