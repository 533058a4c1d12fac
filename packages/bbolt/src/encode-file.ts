/** Wraps `BulkWriter` for streams: reads keys from a sync or async iterable, and yields the file's bytes. */
import { BulkWriter, type FileLayout } from "./bulk-writer.ts";
import { compareKeys } from "./page-format.ts";

/** Consecutive keys of a bucket, in order. Consecutive slices may belong to the same bucket. */
export interface BucketSlice {
  readonly bucket: Uint8Array;
  readonly entries: Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }>;
}

/** The content of a file: buckets sorted by name, with all slices of one bucket before the next. */
export type FileContent = Iterable<BucketSlice> | AsyncIterable<BucketSlice>;

/** A part of a file, and its byte offset. */
export interface FilePiece {
  readonly position: number;
  readonly bytes: Uint8Array;
}

/**
 * Encodes a file as pieces, each with its position. With the layout from `measureFile` for the same content, they are
 * sequential; without one, the meta pages come last.
 */
export async function* encodeFile(
  content: FileContent,
  options: { readonly pageSizeBytes?: number; readonly layout?: FileLayout } = {},
): AsyncGenerator<FilePiece> {
  const pieces: FilePiece[] = [];
  const write = (bytes: Uint8Array, position: number) => void pieces.push({ position, bytes: bytes.slice() });
  const writer = new BulkWriter({ ...options, write });

  const take = takerOf(writer);
  for await (const slice of content) {
    take(slice);
    yield* pieces.splice(0);
  }

  writer.finish();
  yield* pieces;
}

/** Returns the layout of the file that `encodeFile` would write, without writing it. */
export async function measureFile(
  content: FileContent,
  options: { readonly pageSizeBytes?: number } = {},
): Promise<FileLayout> {
  const writer = new BulkWriter(options);
  const take = takerOf(writer);
  for await (const slice of content) take(slice);
  return writer.finish();
}

function takerOf(writer: BulkWriter): (slice: BucketSlice) => void {
  let bucket: Uint8Array | undefined;
  return (slice) => {
    if (bucket === undefined || compareKeys(bucket, slice.bucket) !== 0) {
      writer.bucket(slice.bucket);
      bucket = slice.bucket;
    }
    for (const { key, value } of slice.entries) writer.put(key, value);
  };
}
