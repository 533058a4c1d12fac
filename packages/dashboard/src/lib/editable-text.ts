/**
 * Converts values to text that can be edited in a browser and converted back unchanged. Text fields normalize line
 * endings, so a value's own line ending is restored afterwards. A value with mixed line endings or binary data is
 * edited as hexadecimal digits.
 */
import { type ByteString, utf8Bytes, utf8Text } from "./byte-string.ts";
import { bytesOfHex, hexText } from "./hex-lines.ts";

/** The text of a value in the editor, and the encoding (`form`) by which it converts back to bytes. */
export interface EditableText {
  readonly text: string;
  readonly form: "lines" | "crlf-lines" | "hex";
}

/** Control characters that cannot be seen or typed. */
const unseen = /(?![\t\n])\p{Cc}/u;

/**
 * Returns a value as editable text without losing a byte: as lines with LF or CRLF endings if possible, and otherwise
 * as hex.
 */
export function editableText(value: ByteString): EditableText {
  const text = utf8Text(value);
  if (text !== undefined && !unseen.test(text)) return { text, form: "lines" };
  const lines = text?.replaceAll("\r\n", "\n");
  if (lines !== undefined && !unseen.test(lines) && lines.replaceAll("\n", "\r\n") === text)
    return { text: lines, form: "crlf-lines" };
  return { text: hexText(value), form: "hex" };
}

/** Converts edited text to a value; undefined if it has invalid hexadecimal digits. */
export function valueOfText({ text, form }: EditableText): ByteString | undefined {
  if (form === "hex") return bytesOfHex(text);
  return utf8Bytes(form === "lines" ? text : text.replaceAll("\n", "\r\n"));
}
