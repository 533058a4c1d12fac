/** Decompresses with the browser's own DEFLATE decoder. */

/**
 * Decompresses raw DEFLATE data. Returns undefined if it is malformed, or does not expand to exactly `plainBytes`
 * bytes.
 */
export async function inflate(data: Uint8Array, plainBytes: number): Promise<Uint8Array | undefined> {
  const plain = new Uint8Array(plainBytes);
  let length = 0;

  try {
    const stream = new Blob([data.slice()]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
    const write = (chunk: Uint8Array) => {
      // This throws, and so ends the stream, if there are too many bytes.
      plain.set(chunk, length);
      length += chunk.length;
    };
    await stream.pipeTo(new WritableStream({ write }));
    return length === plainBytes ? plain : undefined;
  } catch {
    return undefined;
  }
}
