/** Decodes a stream of bytes into lines: UTF-8, or the UTF-16 that Windows PowerShell writes, with any line ending. */
import { KeyFileError } from "./key-file-error.ts";

/** The bytes of a file, in pieces of any size. */
export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Maximum length in characters of a line, and of a file that is read into memory. */
export const textLengthMax = 256 * 1024 * 1024;

const lineEnd = /\r\n|\n|\r/;

/** The magic numbers of compressed files and archives, and the program that unpacks each. */
const packers = [
  { magic: "\x1f\x8b", offset: 0, tool: "gunzip" },
  { magic: "PK\x03\x04", offset: 0, tool: "unzip" },
  { magic: "(\xb5/\xfd", offset: 0, tool: "unzstd" },
  { magic: "\xfd7zXZ", offset: 0, tool: "unxz" },
  { magic: "1AY&SY", offset: 4, tool: "bunzip2" },
  { magic: "\0ustar", offset: 256, tool: "tar" },
];

/**
 * Yields batches of lines, without line endings. The final line is the text after the last line ending, and may be
 * empty.
 */
export async function* readLines(chunks: Chunks): AsyncGenerator<string[]> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let line = 1;
  let rest = "";
  let followsReturn = false;

  for await (const chunk of chunks) {
    if (chunk.length === 0) continue;
    decoder ??= new TextDecoder(encodingOf(chunk), { fatal: true });

    let text: string;
    try {
      text = decoder.decode(chunk, { stream: true });
    } catch {
      const reason = `the text is not valid ${decoder.encoding.toUpperCase()}; save the file as UTF-8`;
      throw new KeyFileError(line + linesBeforeFault(chunk, decoder.encoding), reason);
    }
    if (text === "") continue;

    const lines = (followsReturn && text.startsWith("\n") ? text.slice(1) : text).split(lineEnd);
    followsReturn = text.endsWith("\r");
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    line += lines.length;
    if (rest.length > textLengthMax) throw new KeyFileError(line, "the line is longer than 256 MiB");
    yield lines;
  }

  try {
    decoder?.decode();
  } catch {
    throw new KeyFileError(line, "the file is cut off in the middle of a character, or is not UTF-8");
  }

  yield [rest];
}

/** Decodes a whole file like `readLines`, and returns its text with line feeds as line endings. */
export async function readText(bytes: Uint8Array): Promise<string> {
  const batches: string[][] = [];
  for await (const lines of readLines([bytes])) batches.push(lines);
  return batches.flat().join("\n");
}

/**
 * Detects a file's encoding from its first two bytes. The first byte of a UTF-16 byte order mark never occurs in UTF-8.
 */
function encodingOf(start: Uint8Array): string {
  const head = String.fromCharCode(...start.subarray(0, 512));
  const tool = packers.find(({ magic, offset }) => head.startsWith(magic, offset))?.tool;
  if (tool !== undefined) throw new KeyFileError(1, `the file is compressed or an archive; unpack it with ${tool}`);

  const [first, second] = start;
  if (first === 0xff || (first !== 0 && second === 0)) return "utf-16le";
  return first === 0xfe ? "utf-16be" : "utf-8";
}

function linesBeforeFault(chunk: Uint8Array, encoding: string): number {
  // Skip leading replacement characters, because the chunk may begin in the middle of a valid multi-byte character.
  const text = new TextDecoder(encoding).decode(chunk).replace(/^\ufffd{1,3}/, "");
  return text.slice(0, Math.max(0, text.indexOf("\ufffd"))).split(lineEnd).length - 1;
}
