/**
 * Stores the user or role records of one bucket, keyed by the name in each record. All records are kept in memory,
 * because every request is authorized against them. Changes are staged in the backend.
 *
 * As in etcd, a record's key is its name. etcd allows longer keys than this backend does, so a record with a very long
 * name is stored under a prefix of the name plus a number. Readers of the bucket must therefore use the name inside the
 * record.
 */

import type { MessageType } from "@etcd-ts/proto";
import { decodeText } from "@etcd-ts/proto";
import { compareBytes } from "../../lib/bytes.ts";
import { shortenedKey } from "../../lib/shortened-key.ts";
import { type Backend, type Bucket, backendKeyBytesMax } from "../../ports/index.ts";

/** The maximum length of a name, which is the maximum key length in Go etcd's store. */
export const nameBytesMax = 32_768;

const nameOf = ({ name }: { readonly name: Uint8Array }): string => decodeText(name);

interface Stored<T> {
  readonly key: Uint8Array;
  readonly record: T;
}

/** The records of one bucket, cached in memory and keyed by name. */
export class NamedRecords<T extends { readonly name: Uint8Array }> {
  readonly #backend: Backend;
  readonly #bucket: Bucket;
  readonly #codec: Pick<MessageType<T>, "encode" | "decode">;
  readonly #stored = new Map<string, Stored<T>>();

  constructor(
    backend: Backend,
    { bucket, codec }: { bucket: Bucket; codec: Pick<MessageType<T>, "encode" | "decode"> },
  ) {
    this.#backend = backend;
    this.#bucket = bucket;
    this.#codec = codec;
  }

  /** Reloads all records. Throws the codec's `DecodeError` for one that cannot be read. */
  reload(): void {
    this.#stored.clear();
    this.#backend.scan(this.#bucket, (key, value) => {
      // The key and the value are valid only during this call, so copy them.
      const record = this.#codec.decode(value.slice());
      this.#stored.set(nameOf(record), { key: key.slice(), record });
    });
  }

  get(name: string): T | undefined {
    return this.#stored.get(name)?.record;
  }

  /** Returns the names of all records, sorted bytewise. */
  names(): string[] {
    return this.all()
      .sort((a, b) => compareBytes(a.name, b.name))
      .map(nameOf);
  }

  /** Returns all records, in no order. */
  all(): T[] {
    return Array.from(this.#stored.values(), ({ record }) => record);
  }

  /**
   * Adds a record, or replaces the one with the same name. `record` is not copied, because a password that is still
   * being hashed is recognized by the identity of its placeholder array. The caller must therefore copy any field that
   * is a view of a log entry.
   */
  put(record: T): void {
    const name = nameOf(record);
    const key = this.#stored.get(name)?.key ?? this.#freeKey(record.name);

    this.#stored.set(name, { key, record });
    this.#backend.put(this.#bucket, key.slice(), this.#codec.encode(record));
  }

  delete(name: string): void {
    const stored = this.#stored.get(name);
    if (stored === undefined) return;
    this.#stored.delete(name);
    this.#backend.delete(this.#bucket, stored.key.slice());
  }

  #freeKey(name: Uint8Array): Uint8Array {
    const isTaken = (key: Uint8Array) => this.#backend.get(this.#bucket, key) !== undefined;
    return shortenedKey(name, { bytesMax: backendKeyBytesMax, isTaken });
  }
}
