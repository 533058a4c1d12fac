/**
 * Stores a stream as the chunks of a checkpoint, and reads it back. The caller supplies the content and its checksum.
 */
import { joined } from "../../lib/bytes.ts";
import { type Checkpoint, type CheckpointDraft, type JournalDatabase, JournalUnavailableError } from "./database.ts";

/**
 * The target size of a chunk in bytes. It is small enough that writing a chunk delays the commit of an append only
 * briefly.
 */
const chunkBytes = 1024 * 1024;

/**
 * Writes the chunks of a draft and returns its ID, chunk count and size. Returns undefined if the draft stops being
 * valid.
 */
export async function writeChunks(
  database: JournalDatabase,
  { draft, content }: { readonly draft: CheckpointDraft; readonly content: AsyncIterable<Uint8Array> },
): Promise<Omit<Checkpoint, "index"> | undefined> {
  let chunkCount = 0;
  let sizeBytes = 0;
  for await (const data of inChunks(content)) {
    if (!(await database.writeChunk(draft, { number: chunkCount++, data }))) return undefined;
    sizeBytes += data.length;
  }
  return { id: draft.id, chunkCount, sizeBytes };
}

/** Yields the content of a checkpoint. Throws `JournalUnavailableError` if a newer checkpoint replaces it meanwhile. */
export async function* readChunks(
  database: JournalDatabase,
  { id, chunkCount }: Checkpoint,
): AsyncGenerator<Uint8Array> {
  for (let number = 0; number < chunkCount; number++) {
    const data = await database.readChunk(id, number);
    if (data === undefined) throw new JournalUnavailableError(`chunk ${number} of checkpoint ${id} has been deleted`);
    yield data;
  }
}

async function* inChunks(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const piece of content) {
    pieces.push(piece);
    sizeBytes += piece.length;
    if (sizeBytes < chunkBytes) continue;
    yield joined(pieces);
    pieces = [];
    sizeBytes = 0;
  }

  if (sizeBytes > 0) yield joined(pieces);
}
