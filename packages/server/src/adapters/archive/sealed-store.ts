/**
 * Compresses, checksums and optionally encrypts the objects of another store:
 *
 *   plain      | "etcdarc" | 1 | LZ4 block                                               | SHA-256 |
 *   encrypted  | "etcdarc" | 2 | 8 bytes key ID | 32 bytes salt | AES-256-GCM of the block | tag | SHA-256 |
 *
 * The SHA-256 covers the object's name and all bytes before it, so damage is told apart from a wrong key, and a renamed
 * object is rejected. Each object has its own AES key, derived by HKDF from the user's key and the salt, so a fixed
 * nonce is safe. The name and the header are authenticated too. With a key, plain objects are rejected: anybody with
 * write access could have made them. Heartbeats are always plain, because a reader without the key must understand
 * them.
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from "node:crypto";
// Use the synchronous functions, because the asynchronous ones of lz4-napi 2.10 never free their native copy of the
// data.
import { compressSync, uncompressSync } from "lz4-napi";
import { isPlainName } from "../../features/backup/archive/index.ts";
import { type ListOptions, type ObjectInfo, type ObjectStore, ObjectStoreError } from "../../ports/index.ts";

const magic = Buffer.from("etcdarc");
const plainKind = 1;
const encryptedKind = 2;
const keyIdBytes = 8;
const saltBytes = 32;
const tagBytes = 16;
const checksumBytes = 32;
const kindEnd = magic.length + 1;
const headerBytes = kindEnd + keyIdBytes + saltBytes;
const nonce = Buffer.alloc(12);

/** The keys of an archive. The first key encrypts, and every key can decrypt. */
export interface ArchiveKeys {
  readonly keys: readonly Uint8Array[];
  /** Reads the encryption keys again. If there were keys before, the result is never empty. */
  reload?(): Promise<readonly Uint8Array[]>;
}

/**
 * Wraps a store: `put` compresses, encrypts and checksums an object, and `get` reverses that. Listings report the
 * stored sizes.
 */
export class SealedStore implements ObjectStore {
  readonly url: string;
  readonly fullUrl: string | undefined;
  readonly pinFolder: ObjectStore["pinFolder"];
  readonly #inner: ObjectStore;
  readonly #source: ArchiveKeys;
  #keys: ReadonlyMap<string, Uint8Array>;

  constructor(inner: ObjectStore, source: ArchiveKeys, fullUrl?: string) {
    this.url = inner.url;
    this.fullUrl = fullUrl;
    this.pinFolder = inner.pinFolder?.bind(inner);
    this.#inner = inner;
    this.#source = source;
    this.#keys = byId(source.keys);
  }

  async reloadKeys(): Promise<readonly string[]> {
    if (this.#source.reload !== undefined) this.#keys = byId(await this.#source.reload());
    return [...this.#keys.keys()];
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    const block = compressSync(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
    const [key] = isPlainName(name) ? [] : this.#keys.values();
    const pieces = key === undefined ? [magic, Uint8Array.of(plainKind), block] : encrypt(block, { name, key });
    await this.#inner.put(name, Buffer.concat([...pieces, checksumOf(name, pieces)]));
  }

  async get(name: string): Promise<Uint8Array> {
    const stored = await this.#inner.get(name);
    const sealed = stored.subarray(0, Math.max(0, stored.length - checksumBytes));
    if (!checksumOf(name, [sealed]).equals(stored.subarray(sealed.length))) {
      throw damaged(name, "it was truncated or altered (SHA-256 mismatch)");
    }
    return uncompressed(name, this.#blockOf(name, sealed));
  }

  list(folder: string, options: ListOptions): Promise<ObjectInfo[]> {
    return this.#inner.list(folder, options);
  }

  folders(folder: string): Promise<string[]> {
    return this.#inner.folders(folder);
  }

  delete(name: string): Promise<void> {
    return this.#inner.delete(name);
  }

  close(): void {
    this.#inner.close();
  }

  #blockOf(name: string, sealed: Uint8Array): Uint8Array {
    const kind = magic.equals(sealed.subarray(0, magic.length)) ? sealed[magic.length] : undefined;
    if (kind === plainKind) {
      if (this.#keys.size > 0 && !isPlainName(name))
        throw wrongKey(name, "is not encrypted, but a key was given: omit --backup-key-file");
      return sealed.subarray(kindEnd);
    }

    if (kind !== encryptedKind) throw damaged(name, "it has an unknown format");
    if (this.#keys.size === 0) throw wrongKey(name, "is encrypted: pass its key with --backup-key-file");

    const id = Buffer.from(sealed.subarray(kindEnd, kindEnd + keyIdBytes)).toString("hex");
    const key = this.#keys.get(id);
    if (key !== undefined) return decrypt(sealed, { name, key });

    const given = [...this.#keys.keys()].join(", ");
    throw wrongKey(
      name,
      `was encrypted with a different key (ID ${id}, not ${given}): add that key to --backup-key-file`,
    );
  }
}

function byId(keys: readonly Uint8Array[]): Map<string, Uint8Array> {
  return new Map(keys.map((key) => [keyIdOf(key).toString("hex"), key]));
}

function uncompressed(name: string, block: Uint8Array): Uint8Array {
  try {
    const bytes = uncompressSync(block);
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  } catch {
    throw damaged(name, "it cannot be decompressed");
  }
}

interface Sealing {
  readonly name: string;
  readonly key: Uint8Array;
}

function encrypt(block: Uint8Array, { name, key }: Sealing): Uint8Array[] {
  const salt = randomBytes(saltBytes);
  const header = Buffer.concat([magic, Uint8Array.of(encryptedKind), keyIdOf(key), salt]);
  const cipher = createCipheriv("aes-256-gcm", objectKeyOf(key, salt), nonce);
  cipher.setAAD(Buffer.concat([header, Buffer.from(name)]));
  return [header, cipher.update(block), cipher.final(), cipher.getAuthTag()];
}

function decrypt(sealed: Uint8Array, { name, key }: Sealing): Uint8Array {
  const header = sealed.subarray(0, headerBytes);
  try {
    const objectKey = objectKeyOf(key, header.subarray(-saltBytes));
    const decipher = createDecipheriv("aes-256-gcm", objectKey, nonce, { authTagLength: tagBytes });
    decipher.setAAD(Buffer.concat([header, Buffer.from(name)])).setAuthTag(sealed.subarray(-tagBytes));
    const block = decipher.update(sealed.subarray(headerBytes, -tagBytes));
    decipher.final();
    return block;
  } catch {
    throw damaged(name, "it was altered (authentication failed)");
  }
}

function keyIdOf(key: Uint8Array): Buffer {
  return Buffer.from(hkdfSync("sha256", key, "", "etcd archive key ID", keyIdBytes));
}

function objectKeyOf(key: Uint8Array, salt: Uint8Array): Buffer {
  return Buffer.from(hkdfSync("sha256", key, salt, "etcd archive object", 32));
}

function checksumOf(name: string, pieces: readonly Uint8Array[]): Buffer {
  const hash = createHash("sha256").update(`${name}\0`);
  for (const piece of pieces) hash.update(piece);
  return hash.digest();
}

function damaged(name: string, reason: string): ObjectStoreError {
  return new ObjectStoreError("damaged", `object ${name} is damaged: ${reason}`);
}

function wrongKey(name: string, problem: string): ObjectStoreError {
  return new ObjectStoreError("wrongKey", `object ${name} ${problem}`);
}
