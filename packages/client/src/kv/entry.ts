/** The key-value pairs that the client returns. Keys and values are decoded to text only on access. */
import type { KeyValue } from "@etcd-ts/proto";
import type { KeySpace } from "./key-space.ts";

/** A leading byte order mark is part of a key or value. */
const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** A key with its value, revisions, version and lease. */
export class Entry {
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

  constructor(stored: KeyValue, keys: KeySpace) {
    this.keyBytes = detached(keys.ownKeyOf(stored.key));
    this.valueBytes = detached(stored.value);
    this.createRevision = stored.createRevision;
    this.modRevision = stored.modRevision;
    this.version = stored.version;
    this.lease = stored.lease;
  }

  /** The key, decoded as UTF-8 text. */
  get key(): string {
    return utf8.decode(this.keyBytes);
  }

  /** The value, decoded as UTF-8 text. */
  get value(): string {
    return utf8.decode(this.valueBytes);
  }

  /** Parses the value as JSON. Throws a SyntaxError if it is not valid JSON. */
  json(): unknown {
    return JSON.parse(this.value.replace(/^\uFEFF/, ""));
  }
}

/** Copies a small view of a large buffer, so that a retained entry does not keep the whole network buffer in memory. */
function detached(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > 4 * bytes.length + 256 ? new Uint8Array(bytes) : bytes;
}
