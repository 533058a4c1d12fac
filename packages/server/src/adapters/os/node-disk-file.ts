/**
 * An open file on the real disk. Space is preallocated by writing zeros. Node has no `fallocate`, and blocks that have
 * been written once fsync faster than blocks that are only allocated (44 µs versus 73 µs for 4 KiB on ext4), because no
 * later fsync has to mark them as initialized.
 */

import * as fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { assert } from "../../lib/assert.ts";
import { type DiskDone, DiskError, type DiskFile, diskErrorCodes } from "../../ports/index.ts";
import { system } from "../system/system.ts";
import { nodeDiskError } from "./node-disk-error.ts";

/**
 * Size of each write of zeros. Linux caches a write as one folio if it can, and visits all of its pages on every later
 * write and fsync within it: a 368-byte record costs 46 µs of CPU time in a 2 MiB folio, and 22 µs in a 64 KiB one.
 */
const zeroPieceBytes = 64 * 1024;
let zeros: Uint8Array | undefined;
/** The handle that holds the lock of each file, on a system where no other can read that file. */
const lockHolders = new Map<string | undefined, FileHandle>();

/** A `DiskFile` that owns a file handle and closes it on `close`. */
export class NodeDiskFile implements DiskFile {
  readonly path: string;
  readonly #handle: FileHandle;
  readonly #syncs: boolean;
  /** The key of this file in `lockHolders`, where that is needed. */
  readonly #identity: string | undefined;
  #closed = false;

  /** If `syncs` is false, every fsync is a no-op. */
  constructor(handle: FileHandle, { path, syncs }: { path: string; syncs: boolean }) {
    this.path = path;
    this.#handle = handle;
    this.#syncs = syncs;
    const stats = system.protectsOpenFiles ? fs.fstatSync(handle.fd, { bigint: true }) : undefined;
    this.#identity = stats && `${stats.dev} ${stats.ino}`;
  }

  tryLock(): boolean {
    try {
      const isLocked = system.tryLock(this.#descriptor(), "wal");
      if (isLocked && this.#identity !== undefined) lockHolders.set(this.#identity, this.#handle);
      return isLocked;
    } catch (error) {
      throw this.#failed("lock", error);
    }
  }

  sizeBytes(): Promise<number> {
    return this.#attempt("stat", async () => (await this.#handle.stat()).size);
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#attempt("read", async () => {
      let count = 0;
      while (count < into.byteLength) {
        const handle = lockHolders.get(this.#identity) ?? this.#handle;
        const { bytesRead } = await handle.read(into, count, into.byteLength - count, position + count);
        if (bytesRead === 0) break;
        count += bytesRead;
      }
      return count;
    });
  }

  write(chunks: readonly Uint8Array[], position: number, done: DiskDone): void {
    const sizeBytes = byteLength(chunks);
    fs.writev(this.#descriptor(), chunks, position, (error, written) => {
      if (error !== null) return done(this.#failed("write", error));
      if (written === sizeBytes) return done();
      if (written === 0) return done(this.#stuck());
      // A short write usually means a full disk. Writing the rest surfaces the error.
      this.write([joinedFrom(chunks, written)], position + written, done);
    });
  }

  writeNow(chunks: readonly Uint8Array[], position: number): void {
    try {
      // Avoid writev for one chunk: Node's validation of the array takes longer than a small write.
      let written =
        chunks.length === 1
          ? fs.writeSync(this.#descriptor(), chunks[0]!, 0, chunks[0]!.length, position)
          : fs.writevSync(this.#descriptor(), chunks, position);
      if (written === byteLength(chunks)) return;
      for (let rest = joinedFrom(chunks, written); rest.byteLength > 0; ) {
        const count = fs.writeSync(this.#descriptor(), rest, 0, rest.byteLength, position + written);
        if (count === 0) throw this.#stuck();
        written += count;
        rest = rest.subarray(count);
      }
    } catch (error) {
      throw this.#failed("write", error);
    }
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#attempt("truncate", () => this.#handle.truncate(sizeBytes));
  }

  async preallocate(sizeBytes: number): Promise<void> {
    const hasGrown = await this.#attempt("preallocate", async () => {
      zeros ??= new Uint8Array(zeroPieceBytes);

      // Write synchronously, as for a small append: appends wait meanwhile, and on a busy event loop each round trip to
      // the thread pool takes longer than all these writes.
      const descriptor = this.#descriptor();
      const startBytes = fs.fstatSync(descriptor).size;
      for (let at = startBytes; at < sizeBytes; ) {
        at += fs.writeSync(descriptor, zeros, 0, Math.min(zeroPieceBytes - (at % zeroPieceBytes), sizeBytes - at), at);
      }
      return startBytes < sizeBytes;
    });

    if (hasGrown && this.#syncs) await this.#attempt("datasync", () => this.#handle.datasync());
  }

  datasync(done: DiskDone): void {
    if (!this.#syncs) return done();
    fs.fdatasync(this.#descriptor(), (error) => {
      if (error === null) done();
      else done(this.#failed("datasync", error));
    });
  }

  sync(): Promise<void> {
    if (!this.#syncs) return Promise.resolve();
    return this.#attempt("sync", () => this.#handle.sync());
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    if (lockHolders.get(this.#identity) === this.#handle) lockHolders.delete(this.#identity);
    await this.#attempt("close", () => this.#handle.close());
  }

  #descriptor(): number {
    assert(!this.#closed, () => `${this.path} is closed`);
    return this.#handle.fd;
  }

  async #attempt<T>(operation: string, act: () => Promise<T>): Promise<T> {
    try {
      return await act();
    } catch (error) {
      throw this.#failed(operation, error);
    }
  }

  #stuck(): DiskError {
    return new DiskError(diskErrorCodes.io, { operation: "write", path: this.path });
  }

  #failed(operation: string, error: unknown): DiskError {
    return nodeDiskError(error, { operation, path: this.path });
  }
}

function byteLength(chunks: readonly Uint8Array[]): number {
  let sum = 0;
  for (const chunk of chunks) sum += chunk.length;
  return sum;
}

/** Returns the chunks concatenated, without the first `skip` bytes. */
function joinedFrom(chunks: readonly Uint8Array[], skip: number): Uint8Array {
  return new Uint8Array(Buffer.concat(chunks)).subarray(skip);
}
