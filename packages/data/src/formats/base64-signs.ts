/**
 * Detects Base64 in a file whose format would make it text. Filtering the output of `get -w json` or `consul kv export`
 * with jq drops the fields that identify those formats, and leaves their Base64.
 */
import { decodeBase64, readableText } from "../keys/index.ts";
import { KeyFileError } from "./key-file-error.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Returns whether a value is Base64 with padding that decodes to readable text. An ordinary word rarely does. */
export function isEncodedText(value: unknown): boolean {
  const bytes = paddedBytes(value);
  return bytes !== undefined && readableText(bytes) !== undefined;
}

/** Returns the bytes of Base64 as Go writes it, with padding and without white space. Otherwise returns undefined. */
export function paddedBytes(value: unknown): Uint8Array | undefined {
  const isPadded = typeof value === "string" && value.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(value);
  return isPadded ? decodeBase64(value) : undefined;
}

/** Tracks whether all keys, or all values, of the records of a file look like Base64. */
export class Base64Signs {
  #areKeysEncoded = true;
  #areValuesEncoded = true;
  #hasValue = false;
  #firstLine: number | undefined;

  /** Examines the next record of the file. */
  add(fields: Fields, line: number): void {
    this.#firstLine ??= line;
    if (!this.#areKeysEncoded && !this.#areValuesEncoded) return;

    // `get` writes the value after the revisions, and `export` before them. In the order of `get`, binary content
    // counts too.
    const names = Object.keys(fields);
    const revisionAt = names.indexOf("mod_revision");
    const isGetOrder = revisionAt >= 0 && !names.slice(0, revisionAt).some((name) => name.startsWith("value"));
    const isEncoded = (text: unknown) => (isGetOrder ? paddedBytes(text) !== undefined : isEncodedText(text));

    const value = fields["value"] ?? "";
    const isExportOrder = revisionAt >= 0 && !isGetOrder;
    this.#areKeysEncoded &&= isEncoded(fields["key"]);
    this.#areValuesEncoded &&= !isExportOrder && isEncoded(value);
    this.#hasValue ||= value !== "";
  }

  /** Throws `KeyFileError` if the keys or the values of all records so far look like Base64. */
  check(): void {
    if (this.#firstLine === undefined) return;

    const refuse = (problem: string, remedy: string) =>
      new KeyFileError(this.#firstLine!, `${problem}; ${remedy}, or --format export if they are text`);
    if (this.#areKeysEncoded) {
      throw refuse('the keys look like the Base64 of "get -w json"', "pass --format get to decode keys and values");
    }
    if (this.#areValuesEncoded && this.#hasValue) {
      throw refuse("the values look like Base64", "pass --format consul to decode only the values");
    }
  }
}
