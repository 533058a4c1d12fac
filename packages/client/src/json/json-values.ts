/** The key-value API for values that are JSON, typed and optionally validated. */
import { decodeText, services } from "@etcd-ts/proto";
import { checkFunction, copyBytes } from "../arguments/index.ts";
import {
  type Bytes,
  checkPutOptions,
  checkPutTtl,
  type Entry,
  type KeyRange,
  type KeyTarget,
  type PutResult,
  type RangeOptions,
  type ReadOptions,
  type WriteOptions,
} from "../kv/index.ts";
import {
  type JsonMirrorOptions,
  Mirror,
  type RecipeParts,
  Registration,
  type RegistrationOptions,
} from "../recipes/index.ts";
import { type CallOptions, callUsage, checkCallOptions } from "../rpc/index.ts";
import type { WatchEvent, WatchOptions } from "../watch/index.ts";
import { type InvalidValueError, JsonEntry, parseValue, stringifyValue } from "./json-entry.ts";
import { JsonUpdate } from "./json-update.ts";
import type { StandardSchema } from "./standard-schema.ts";

/**
 * A change of one key. A put of an invalid value is reported as an `invalid` event, so that one bad write does not end
 * the watch.
 */
export type JsonEvent<Value> = { readonly key: string; readonly revision: number } & (
  | { readonly type: "put"; readonly value: Value }
  | { readonly type: "delete" }
  | { readonly type: "invalid"; readonly error: InvalidValueError }
);

/** A watch of JSON values. `started` and `cancel` work as in a `Watcher`. */
export interface JsonWatcher<Value> extends AsyncIterableIterator<JsonEvent<Value>> {
  started(): Promise<number>;
  cancel(): void;
}

/**
 * Reads and writes JSON values. With a schema, every value is validated before it is written and after it is read.
 * `Input` is what is stored, and `Output` is what the schema converts it to on reading.
 */
export class JsonValues<Input, Output = Input> {
  readonly #parts: RecipeParts;
  readonly #schema: StandardSchema<Input, Output> | undefined;

  /** @internal */
  constructor(parts: RecipeParts, schema: StandardSchema<Input, Output> | undefined) {
    this.#parts = parts;
    this.#schema = schema;
  }

  /**
   * Reads a key. Resolves to undefined if it does not exist. Rejects with an InvalidValueError if its value is not JSON
   * or does not match the schema.
   */
  async get(key: Bytes, options?: ReadOptions & CallOptions): Promise<JsonEntry<Output> | undefined> {
    const entry = await this.#parts.values.get(key, options);
    return entry && (await this.#decode(entry));
  }

  /**
   * Reads the entries of a range. Rejects with an InvalidValueError if any value is not JSON or does not match the
   * schema.
   */
  async getAll(range: KeyRange, options?: Omit<RangeOptions, "keysOnly"> & CallOptions): Promise<JsonEntry<Output>[]> {
    const { entries } = await this.#parts.values.getAll(range, options);
    return await Promise.all(entries.map((entry) => this.#decode(entry)));
  }

  /** Stores a value as JSON. Rejects with an InvalidValueError, and writes nothing, if reading it back would fail. */
  async put(key: Bytes, value: Input, options?: WriteOptions & CallOptions): Promise<PutResult> {
    const ownKey = copyBytes(key, "key");
    return await this.#parts.values.put(ownKey, await this.#encode(ownKey, value), options);
  }

  /**
   * Changes a value atomically: `change` runs again if the key was modified concurrently. `change` receives the
   * schema's output, or undefined if the key does not exist. Fields that it leaves unchanged, and fields that the
   * schema does not know, keep their stored form. Fields that it changes are stored exactly as it returns them. The key
   * keeps its lease, unless `lease` or `ttlSeconds` is given, which work as in `put`.
   *
   * Resolves to the value that was stored. Rejects with an InvalidValueError if the new value is invalid, or if the
   * change would alter other stored data.
   */
  async update(
    key: Bytes,
    change: (current: Output | undefined) => Input | Promise<Input>,
    options?: Pick<WriteOptions, "lease" | "ttlSeconds" | "guard"> & CallOptions,
  ): Promise<Input> {
    checkFunction(change, "change");
    const ownKey = copyBytes(key, "key");
    const ttl = checkPutTtl(options ?? {});
    const given = checkPutOptions(
      ttl === undefined ? options : ({ ...options, ttlSeconds: undefined } as WriteOptions),
    );
    const { caller } = this.#parts;
    const { warnings } = caller;
    warnings.checkUnused(options, callUsage("update", ["lease", "ttlSeconds", "guard"]));

    const context = { key: decodeText(ownKey), schema: this.#schema, warnings };
    const commitOptions = { ...checkCallOptions(options), guard: options?.guard };
    // Each attempt gets a lease at its end, so that the wait for its turn does not use up the TTL.
    const leaseOf = async () =>
      ttl === undefined ? given.lease : (await caller.call(services.Lease.LeaseGrant, { ttl }, commitOptions)).id;

    return await this.#parts.values.transact(async (attempt) => {
      const json = await attempt.getBytes(ownKey);
      if (json === undefined) {
        const value = await change(undefined);
        attempt.put(ownKey, await this.#encode(ownKey, value), { lease: await leaseOf() });
        return value;
      }

      const current = await parseValue(this.#schema, { key: context.key, json });
      const update = new JsonUpdate(context, { json, current });
      const updated = await update.apply(await change(current));

      await parseValue(this.#schema, { key: context.key, json: updated.json });
      const lease = await leaseOf();
      attempt.put(ownKey, updated.json, { lease, keepsLease: lease === undefined });
      return updated.value;
    }, commitOptions);
  }

  /** Watches a key or a range, as `client.watch` does. */
  watch(target: KeyTarget, options: Omit<WatchOptions, "wantsPrevious"> = {}): JsonWatcher<Output> {
    const watcher = this.#parts.watch(target, options);
    if ((options as WatchOptions | null)?.wantsPrevious === true) {
      this.#parts.caller.warnings.warn("a JSON watch ignores wantsPrevious: use a mirror, or client.watch");
    }

    return {
      started: () => watcher.started(),
      cancel: () => watcher.cancel(),
      return: () => {
        watcher.cancel();
        return Promise.resolve({ done: true, value: undefined });
      },
      next: async () => {
        const result = await watcher.next();
        return result.done === true ? result : { done: false, value: await this.#decodeEvent(result.value) };
      },
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  /**
   * Loads a key or a range and keeps it up to date, as `client.mirror` does. Keys with invalid values are left out,
   * unless `keepsLastValid` is set.
   */
  mirror(range: KeyTarget, options: JsonMirrorOptions = {}): Promise<Mirror<JsonEntry<Output>>> {
    return Mirror.open(this.#parts, { range, options, decode: (entry) => this.#decode(entry) });
  }

  /**
   * Stores a JSON value under a key with a lease, and puts it again if the key or the lease is lost, as
   * `client.register` does.
   */
  register(key: Bytes, value: Input, options: RegistrationOptions = {}): Promise<Registration<Input>> {
    return Registration.open(this.#parts, {
      key,
      value,
      options,
      encode: (item, ownKey) => this.#encode(ownKey, item),
    });
  }

  async #encode(key: Uint8Array, value: Input): Promise<string> {
    const json = stringifyValue(value);
    // Validate the JSON that readers will parse, which may differ from the value: a Date becomes a string, for example.
    if (this.#schema !== undefined) await parseValue(this.#schema, { key: decodeText(key), json });
    return json;
  }

  async #decode(entry: Entry): Promise<JsonEntry<Output>> {
    return new JsonEntry(entry, await parseValue(this.#schema, { key: entry.key, json: entry.valueBytes }));
  }

  async #decodeEvent({ type, key, revision, entry }: WatchEvent): Promise<JsonEvent<Output>> {
    if (type === "delete") return { type, key, revision };
    try {
      return { type, key, revision, value: (await this.#decode(entry)).value };
    } catch (error) {
      return { type: "invalid", key, revision, error: error as InvalidValueError };
    }
  }
}
