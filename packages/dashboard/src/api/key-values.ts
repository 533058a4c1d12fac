/**
 * Reads and writes v3 keys through the JSON gateway. It converts bytes to byte strings, revisions to numbers, and lease
 * IDs to hexadecimal.
 */
import type { ByteString } from "../lib/byte-string.ts";
import type { Call, Connection } from "./connection.ts";

/** A key with its value at one revision. */
export interface KeyValue {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of writes to the key since its creation. */
  readonly version: number;
  /** The lease ID in hexadecimal; undefined for a key without a lease. */
  readonly lease: string | undefined;
}

/** A KeyValue in the gateway's JSON, which omits fields that have their default value. */
export interface RawKeyValue {
  readonly key?: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
  readonly version?: string;
  readonly lease?: string;
}

/** The options of a Range request. It reads `key` alone or, with `rangeEnd`, the range [`key`, `rangeEnd`). */
export interface RangeOptions {
  readonly key: ByteString;
  readonly rangeEnd?: ByteString;
  /** The revision to read. Default: the current revision. */
  readonly revision?: number;
  readonly limit?: number;
  readonly form?: "keys" | "count";
  /** Whether the read is linearizable: the leader must confirm that this member is up to date. */
  readonly isLinearizable?: boolean;
}

/** A key, and the revision at which to read it. */
export interface KeyVersion {
  readonly key: ByteString;
  readonly revision: number;
}

/** Keys that were found, and the revision of the store. */
export interface RangeResult {
  readonly found: readonly KeyValue[];
  readonly count: number;
  readonly revision: number;
}

/** A put that succeeds only if the key's mod revision is still `seenRevision`. If that is 0, the key must not exist. */
export interface GuardedPut {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly seenRevision: number;
  /** A lease ID in hexadecimal, `keep` for the key's current lease, or undefined for no lease. */
  readonly lease: string | undefined;
}

/** The range [`key`, `rangeEnd`) to delete, provided that none of its keys was written after `seenRevision`. */
export interface GuardedRange {
  readonly key: ByteString;
  readonly rangeEnd: ByteString;
  readonly seenRevision: number;
}

/** A put without a lease, or a delete if there is no value. */
export interface GuardedWrite extends Pick<GuardedPut, "key" | "seenRevision"> {
  readonly value: ByteString | undefined;
}

interface ListOptions extends Record<"prefix" | "delimiter" | "from", ByteString> {
  readonly limit: number;
}

interface ListItem {
  readonly key: ByteString;
  readonly count: number;
  readonly isFolder: boolean;
}

interface HistoryPage {
  readonly changes: readonly KeyValue[];
  /** The revision at which the next page begins; 0 if there is none. */
  readonly next: number;
}

interface RawList {
  readonly items?: readonly { readonly kv?: RawKeyValue; readonly folder?: string; readonly count?: string }[];
  readonly next?: string;
}

interface RawHistory {
  readonly events?: readonly { readonly kv: RawKeyValue }[];
  readonly next?: string;
}

interface RawRange {
  readonly header?: { readonly revision?: string };
  readonly kvs?: readonly RawKeyValue[];
  readonly count?: string;
}

interface RawTxn {
  readonly header: { readonly revision: string };
  readonly succeeded?: boolean;
  readonly responses?: readonly {
    readonly response_range?: RawRange;
    readonly response_delete_range?: { readonly deleted?: string };
  }[];
}

/**
 * The result of a guarded write. If the write failed, `present` is the key's current state, or undefined if the key was
 * deleted.
 */
export type GuardedResult =
  | { readonly isDone: true; readonly revision: number }
  | { readonly isDone: false; readonly present: KeyValue | undefined };

/** Reads and changes keys; by default, reads are served by this member alone, so they work without a leader too. */
export class KeyValues {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Sends a Range request, and returns the keys in ascending order. */
  async range(options: RangeOptions, call: Pick<Call, "signal"> = {}): Promise<RangeResult> {
    const { key, rangeEnd = "", revision = 0, limit = 0, form } = options;
    const body = {
      key: btoa(key),
      range_end: btoa(rangeEnd),
      revision,
      limit,
      serializable: options.isLinearizable !== true,
      ...(form === undefined ? {} : { [`${form}_only`]: true }),
    };
    const {
      header,
      kvs = [],
      count = "0",
    } = await this.#connection.ask<RawRange>("api/v3/kv/range", { body, ...call });
    return { found: kvs.map(keyValueOf), count: Number(count), revision: Number(header?.revision ?? 0) };
  }

  /** Reads each key at its own revision, in one transaction. Omits a key that did not exist then. */
  async readAll(versions: readonly KeyVersion[], call: Pick<Call, "signal">): Promise<KeyValue[]> {
    const success = versions.map(({ key, revision }) => ({ request_range: { key: btoa(key), revision } }));
    const { responses = [] } = await this.#txn({ success }, call);
    return responses.flatMap(({ response_range }) => response_range?.kvs ?? []).map(keyValueOf);
  }

  /** Lists one page of the keys and folders below a prefix, without values. */
  async list({ prefix, delimiter, from, limit }: ListOptions): Promise<{ items: ListItem[]; isLast: boolean }> {
    const bytes = { prefix: btoa(prefix), delimiter: btoa(delimiter), from: btoa(from) };
    const body = { ...bytes, limit, keys_only: true, serializable: true };
    const { items = [], next } = await this.#connection.ask<RawList>("api/v3/browse/list", { body });
    return {
      items: items.map(({ kv, folder = "", count = "1" }) => ({
        key: atob(kv?.key ?? folder),
        count: Number(count),
        isFolder: kv === undefined,
      })),
      isLast: next === undefined,
    };
  }

  /** Returns one page of a key's changes up to a revision, newest first. A deletion has version 0. */
  async history(key: ByteString, page: { revision: number; limit: number }): Promise<HistoryPage> {
    const body = { key: btoa(key), ...page, serializable: true };
    const { events = [], next = "0" } = await this.#connection.ask<RawHistory>("api/v3/browse/history", { body });
    return { changes: events.map(({ kv }) => keyValueOf(kv)), next: Number(next) };
  }

  /** Writes a key unless another client has changed it meanwhile. */
  put({ key, value, seenRevision, lease }: GuardedPut): Promise<GuardedResult> {
    const held = lease === "keep" ? { ignore_lease: true } : lease === undefined ? {} : { lease: decimalId(lease) };
    return this.#change({ key, seenRevision }, { request_put: { key: btoa(key), value: btoa(value), ...held } });
  }

  /** Deletes a key unless another client has changed it meanwhile. */
  delete(guard: Pick<GuardedPut, "key" | "seenRevision">): Promise<GuardedResult> {
    return this.#change(guard, { request_delete_range: { key: btoa(guard.key) } });
  }

  /**
   * Deletes a range of keys unless one of them was written after `seenRevision`. Returns the number of deleted keys
   * and the store's revision afterwards, or undefined after such a write.
   */
  async deleteRange({ key, rangeEnd, seenRevision }: GuardedRange): Promise<Omit<RangeResult, "found"> | undefined> {
    const range = { key: btoa(key), range_end: btoa(rangeEnd) };
    const body = {
      compare: [{ ...range, target: "MOD", result: "LESS", mod_revision: String(seenRevision + 1) }],
      success: [{ request_delete_range: range }],
    };
    const { header, succeeded, responses } = await this.#txn(body);
    if (!succeeded) return undefined;
    return { count: Number(responses?.[0]?.response_delete_range?.deleted ?? 0), revision: Number(header.revision) };
  }

  /**
   * Writes all keys in one transaction, unless another client has changed one of them. Returns whether they were
   * written.
   */
  async writeAll(writes: readonly GuardedWrite[]): Promise<boolean> {
    const success = writes.map(({ key, value }) =>
      value === undefined
        ? { request_delete_range: { key: btoa(key) } }
        : { request_put: { key: btoa(key), value: btoa(value) } },
    );

    const body = { compare: writes.map(unchangedSince), success };
    return (await this.#txn(body)).succeeded === true;
  }

  async #change(
    { key, seenRevision }: Pick<GuardedPut, "key" | "seenRevision">,
    change: object,
  ): Promise<GuardedResult> {
    const body = {
      compare: [unchangedSince({ key, seenRevision })],
      success: [change],
      failure: [{ request_range: { key: btoa(key) } }],
    };
    const { header, succeeded, responses } = await this.#txn(body);
    if (succeeded) return { isDone: true, revision: Number(header.revision) };
    const present = responses?.[0]?.response_range?.kvs?.[0];
    return { isDone: false, present: present && keyValueOf(present) };
  }

  #txn(body: object, call: Pick<Call, "signal"> = {}): Promise<RawTxn> {
    return this.#connection.ask("api/v3/kv/txn", { body, ...call });
  }
}

function unchangedSince({ key, seenRevision }: Pick<GuardedPut, "key" | "seenRevision">): object {
  return { key: btoa(key), target: "MOD", result: "EQUAL", mod_revision: String(seenRevision) };
}

/** Converts a key-value from the gateway's JSON to the dashboard's type. */
function keyValueOf(raw: RawKeyValue): KeyValue {
  return {
    key: atob(raw.key ?? ""),
    value: atob(raw.value ?? ""),
    createRevision: Number(raw.create_revision ?? 0),
    modRevision: Number(raw.mod_revision ?? 0),
    version: Number(raw.version ?? 0),
    lease: raw.lease === undefined ? undefined : hexId(raw.lease),
  };
}

/** Converts an ID from the signed decimal form in JSON to the hexadecimal form that `etcdctl` uses. */
export function hexId(decimal: string): string {
  return BigInt.asUintN(64, BigInt(decimal)).toString(16);
}

/** Converts a hexadecimal ID to the signed decimal form that JSON uses. */
export function decimalId(hex: string): string {
  return BigInt.asIntN(64, BigInt(`0x${hex}`)).toString();
}
