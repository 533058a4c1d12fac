/** Implements `Source` for a text file of keys: an export, or one of the other import formats. */
import { compareBytes, type KeyFile, type KeyFileOptions, openKeyFile } from "@etcd-ts/data";
import type { DataFile } from "../../ports/index.ts";
import { isAfter, type Source } from "./source.ts";

const chunkBytes = 64 * 1024;

/** Validates a whole file. Rejects with `KeyFileError`. The result can be read until the file is closed. */
export function readKeyFile(input: DataFile, options: KeyFileOptions): Promise<KeyFile> {
  return openKeyFile(() => chunksOf(input), options);
}

/** Returns the source for a file that has been validated. */
export function fileSource(file: KeyFile): Source {
  return {
    file,
    revision: file.header?.revision ?? 0,
    async *read(range) {
      for await (const record of file.records()) {
        if (isAfter(record.key, range)) return;
        if (compareBytes(record.key, range.key) >= 0) yield record;
      }
    },
  };
}

async function* chunksOf(input: DataFile): AsyncGenerator<Uint8Array> {
  const buffer = new Uint8Array(chunkBytes);
  for (let position = 0; ; ) {
    const count = await input.read(buffer, position);
    if (count === 0) return;
    position += count;
    yield buffer.subarray(0, count);
  }
}
