/**
 * The types that every format's reader returns, and the field validators that the readers share, which throw
 * `KeyFileError`.
 */
import { decodeBase64, encodeText, type KeyRecord } from "../keys/index.ts";
import type { ExportHeader } from "./export-writer.ts";
import { KeyFileError } from "./key-file-error.ts";

/** A key, and the line on which the file defines it. */
export interface FileEntry extends KeyRecord {
  readonly line: number;
}

/** The metadata of a key file: everything that a reader returns except the keys. */
export interface FileFacts {
  /** The header of the export. Set only if the file is an export that has both its header and its trailer. */
  readonly header?: ExportHeader | undefined;
  /** Whether an export's key count differs from the count in its trailer. */
  readonly isEdited?: boolean;
  /** The reason why keys may be missing from the file, if one is known. */
  readonly partialReason?: string;
  /** Warnings to show to the user, one sentence each. */
  readonly warnings: readonly string[];
}

/** The entire content of a key file in memory, with the entries in file order. */
export interface FileContent extends FileFacts {
  readonly entries: FileEntry[];
}

/** The name of a field as error messages show it, and the number of the line that it is on. */
export interface FieldPlace {
  readonly name: string;
  readonly line: number;
}

/** Returns an entry that has no lease, and whose revisions and version are 0. */
export function plainEntry({ key, value, line }: Pick<FileEntry, "key" | "value" | "line">): FileEntry {
  return { key, value, createRevision: 0, modRevision: 0, version: 0, lease: 0n, line };
}

/** Returns the UTF-8 bytes of a field that must be a string. */
export function textField(value: unknown, place: FieldPlace): Uint8Array {
  const text = stringField(value, place);
  if (/\p{Surrogate}/u.test(text)) {
    throw new KeyFileError(place.line, `${place.name} has an unpaired surrogate, which UTF-8 cannot encode`);
  }
  return encodeText(text);
}

/** Returns the bytes of a field that must be Base64. */
export function base64Field(value: unknown, place: FieldPlace): Uint8Array {
  const bytes = decodeBase64(stringField(value, place));
  if (bytes === undefined) throw new KeyFileError(place.line, `${place.name} is not valid Base64`);
  return bytes;
}

/** Returns a field that must be a whole number, quoted or not; 0 if it is absent. */
export function countField(value: unknown, { name, line }: FieldPlace): number {
  const count = typeof value === "string" && /^\d+$/.test(value) ? Number(value) : (value ?? 0);
  if (typeof count === "number" && Number.isSafeInteger(count) && count >= 0) return count;
  throw new KeyFileError(line, `${name} must be a whole number, 0 or higher`);
}

function stringField(value: unknown, { name, line }: FieldPlace): string {
  if (typeof value === "string") return value;
  throw new KeyFileError(line, value === undefined ? `${name} is missing` : `${name} must be a string in quotes`);
}
