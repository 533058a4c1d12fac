/**
 * A key with its value, as a client hands it out. Bytes become text when somebody asks for text, and not before.
 */
import type { KeyValue } from "@etcd-ts/proto";
import type { KeySpace } from "./key-space.ts";

/** A leading byte order mark is part of a key or value. */
const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** A key, its value, and when they came to be. */
export class Entry {
  readonly keyBytes: Uint8Array;
  readonly valueBytes: Uint8Array;
  /** Revision in which the key came into being, after it was last deleted. */
  readonly createRevision: number;
  /** Revision of its last change. */
  readonly modRevision: number;
  /** Number of changes since the key came into being, that one included. */
  readonly version: number;
  /** Id of the lease the key ends with; 0n for none. */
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

  /** Returns the value read as JSON; throws a SyntaxError when it is none. */
  json(): unknown {
    return JSON.parse(this.value.replace(/^\uFEFF/, ""));
  }
}

/** A small view keeps all of the chunk alive that it came in; somebody who holds on to an entry does not expect that. */
function detached(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > 4 * bytes.length + 256 ? new Uint8Array(bytes) : bytes;
}
