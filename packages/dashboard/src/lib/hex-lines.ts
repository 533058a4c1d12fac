/** Formats bytes as a hex dump: offset, hexadecimal bytes, and characters. */
import type { ByteString } from "./byte-string.ts";

const perLine = 16;

/** Returns a hex dump with sixteen bytes on each line. */
export function hexLines(bytes: ByteString): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += perLine) {
    const line = bytes.slice(at, at + perLine);
    const codes = Array.from(line, hexOf);
    const columns = [codes.slice(0, perLine / 2), codes.slice(perLine / 2)].map((half) => half.join(" ").padEnd(23));
    lines.push(`${at.toString(16).padStart(6, "0")}  ${columns.join("  ")}  ${line.replace(/[^\x20-\x7e]/g, ".")}`);
  }
  return lines.join("\n");
}

/** Formats bytes as pairs of hexadecimal digits, sixteen per line. `bytesOfHex` parses this format. */
export function hexText(bytes: ByteString): string {
  const lines = bytes.match(/[\s\S]{1,16}/g) ?? [];
  return lines.map((line) => Array.from(line, hexOf).join(" ")).join("\n");
}

/** Decodes pairs of hexadecimal digits, ignoring white space; undefined for any other text. */
export function bytesOfHex(text: string): ByteString | undefined {
  const digits = text.replace(/\s+/g, "");
  if (!/^([0-9a-f]{2})*$/i.test(digits)) return undefined;
  return digits.replace(/../g, (pair) => String.fromCharCode(Number.parseInt(pair, 16)));
}

function hexOf(byte: string): string {
  return byte.charCodeAt(0).toString(16).padStart(2, "0");
}
