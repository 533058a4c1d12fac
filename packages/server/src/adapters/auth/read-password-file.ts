/**
 * Reads a password from a file, and accepts the encodings and line endings that editors, shells and secret managers
 * write.
 */
import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";

/** Maximum length in bytes of a password that bcrypt accepts. */
export const passwordBytesMax = 72;
const fileBytesMax = 4096;

/**
 * Returns the one line of a file or pipe, without its byte order mark and line ending. Spaces belong to the password.
 * Rejects if there is no usable password, with an error that never quotes the content.
 */
export async function readPasswordFile(path: string): Promise<string> {
  const bytes = await buffer(createReadStream(path, { end: fileBytesMax }));
  const password = decode(bytes).replace(/[\r\n]+$/, "");

  if (password.trim() === "") throw new Error("the file is empty: write the password into it");
  if (/[\r\n]/.test(password)) throw new Error("the file has several lines: it must contain only the password");
  if (bytes.length > fileBytesMax || Buffer.byteLength(password) > passwordBytesMax)
    throw new Error(`the password is longer than ${passwordBytesMax} bytes: choose a shorter one`);
  return password;
}

/** Decodes UTF-8, or the UTF-16 that Windows PowerShell writes. The decoder removes the byte order mark. */
function decode(bytes: Buffer): string {
  const mark = bytes.toString("hex", 0, 2);
  const encoding = mark === "fffe" ? "utf-16le" : mark === "feff" ? "utf-16be" : "utf-8";
  const text = new TextDecoder(encoding).decode(bytes);

  if (text.includes("\0") || text.includes("\ufffd")) throw new Error("the file is not text: save it as UTF-8");
  return text;
}
