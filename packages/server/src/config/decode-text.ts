/** The text in a file, whatever editor has saved it. */
import type { Parsed } from "../membership/index.ts";

/**
 * Reads UTF-8, and UTF-16 with its mark or without (the first character of YAML is of ASCII, so a zero byte identifies it; YAML 1.2.2,
 * section 5.2). Lines end with `\n` afterwards. Other bytes are refused with their line: they would be settings that nobody wrote.
 */
export function decodeText(bytes: Uint8Array): Parsed<string> {
  const [first, second] = bytes;
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0);
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== undefined && second !== 0);
  const encoding = isLittle ? "utf-16le" : isBig ? "utf-16be" : "utf-8";
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    const lines = text.replace(/\r\n?/g, "\n");
    // Text copied from a web page may have unbreakable spaces before and behind its keys, which look like others.
    const value = lines.replace(/^[ \u00a0]*(- )?[\w-]*:?[ \u00a0]+/gm, (start) => start.replaceAll("\u00a0", " "));
    return { ok: true, value };
  } catch {
    const good = new TextDecoder().decode(bytes).split("\ufffd", 1)[0]!;
    const line = good.split(/\r\n?|\n/).length;
    const reason = encoding === "utf-8" ? `line ${line} is not UTF-8` : "it is not valid UTF-16";
    return { ok: false, error: `${reason}: save the file as UTF-8` };
  }
}
