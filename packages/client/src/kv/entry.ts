/** The key-value pairs that the client returns. Keys and values are decoded to text only on access. */

import type { KeyValue } from "@etcd-ts/proto";
import { decodeStrictText, decodeText } from "@etcd-ts/proto";
import { encodeBase64 } from "@etcd-ts/wire";
import { Inspectable, ownGetters } from "./inspectable.ts";
import type { KeySpace } from "./key-space.ts";

/** An entry as `JSON.stringify` writes it. */
export interface EntryJson {
  readonly key: string;
  readonly value: string;
  /** The exact key in Base64. Present only if the key is not valid UTF-8. */
  readonly keyBase64?: string;
  /** The exact value in Base64. Present only if the value is not valid UTF-8. */
  readonly valueBase64?: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The lease id in decimal; `"0"` for none. */
  readonly lease: string;
}

/** A key with its value, revisions, version and lease. */
export class Entry extends Inspectable {
  readonly keyBytes: Uint8Array;
  readonly valueBytes: Uint8Array;
  /** Revision at which the key was created, or re-created after its last deletion. */
  readonly createRevision: number;
  /** Revision at which the key was last modified. */
  readonly modRevision: number;
  /** Number of puts since the key was created; 1 for a new key. */
  readonly version: number;
  /** Id of the lease that the key is attached to; 0n for none. */
  readonly lease: bigint;
  readonly #keys: KeySpace;

  /** @internal */
  constructor(stored: KeyValue, keys: KeySpace) {
    super();
    exposeGetters(this);
    this.keyBytes = detached(keys.ownKeyOf(stored.key));
    this.valueBytes = detached(stored.value);
    this.createRevision = stored.createRevision;
    this.modRevision = stored.modRevision;
    this.version = stored.version;
    this.lease = stored.lease;
    this.#keys = keys;
  }

  /**
   * Returns the key of an `Entry` including its namespace prefix, or undefined if `value` is not an `Entry`.
   * @internal
   */
  static fullKeyOf(value: object): Uint8Array | undefined {
    return #keys in value ? value.#keys.keyOf(value.keyBytes) : undefined;
  }

  /** The key, decoded as UTF-8 text. */
  get key(): string {
    return decodeText(this.keyBytes);
  }

  /** The value, decoded as UTF-8 text. */
  get value(): string {
    return decodeText(this.valueBytes);
  }

  /** Parses the value as JSON. Throws a SyntaxError if it is not valid JSON. */
  json(): unknown {
    return JSON.parse(this.value.replace(/^\uFEFF/, ""));
  }

  /** Returns the entry with its key and value as text, for `JSON.stringify` and `console.log`. */
  toJSON(): EntryJson {
    const { key, value, keyBytes, valueBytes, createRevision, modRevision, version, lease } = this;
    return {
      key,
      value,
      ...(isUtf8(keyBytes) ? {} : { keyBase64: encodeBase64(keyBytes) }),
      ...(isUtf8(valueBytes) ? {} : { valueBase64: encodeBase64(valueBytes) }),
      createRevision,
      modRevision,
      version,
      lease: String(lease),
    };
  }
}

const exposeGetters = ownGetters(Entry.prototype, ["key", "value"]);

function isUtf8(bytes: Uint8Array): boolean {
  try {
    decodeStrictText(bytes);
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns a copy of `bytes` if it is a small view of a large buffer, so that a retained entry does not keep the whole
 * network buffer in memory.
 */
function detached(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > 4 * bytes.length + 256 ? new Uint8Array(bytes) : bytes;
}
