/**
 * Validates the objects of an export, one at a time. A file with a header must end with a trailer. A file with neither
 * is a selection of keys, such as the output of jq.
 */
import { Base64Signs } from "./base64-signs.ts";
import { type ExportHeader, exportVersion } from "./export-writer.ts";
import { base64Field, countField, type FieldPlace, type FileEntry, type FileFacts, textField } from "./file-entry.ts";
import { KeyFileError, quoted } from "./key-file-error.ts";

type Fields = Readonly<Record<string, unknown>>;

/** The fields that the line of a key may have. Others are rejected: a misspelled `lease` would make a key permanent. */
export const recordFields: ReadonlySet<string> = new Set([
  "key",
  "key_base64",
  "value",
  "value_base64",
  "create_revision",
  "mod_revision",
  "version",
  "lease",
  "ttl",
]);

/** Reads one export from start to end. Its methods throw `KeyFileError`. */
export class ExportReader {
  #header: ExportHeader | undefined;
  /** The number of keys according to the trailer; undefined until the trailer has been read. */
  #statedCount: number | undefined;
  #count = 0;
  #line = 1;
  /** Undefined if the user has named the format, and so has said that keys and values are text. */
  readonly #signs: Base64Signs | undefined;

  constructor({ isFormatGiven }: { readonly isFormatGiven: boolean }) {
    this.#signs = isFormatGiven ? undefined : new Base64Signs();
  }

  /**
   * Validates the next JSON value and returns it as a `FileEntry`. Returns undefined for the header and the trailer.
   */
  read(value: unknown, line: number): FileEntry | undefined {
    this.#line = line;
    if (typeof value !== "object" || value === null || Array.isArray(value))
      throw this.#error("expected a JSON object");
    if (this.#statedCount !== undefined) {
      throw this.#error('data follows the end of the export; move it above the line with "etcd_export_end"');
    }

    const fields = value as Fields;
    if ("etcd_export" in fields) return void this.#readHeader(fields);
    if ("etcd_export_end" in fields) return void this.#readTrailer(fields);

    this.#count++;
    if (this.#header === undefined) this.#signs?.add(fields, line);
    try {
      return entryOf(fields, line);
    } catch (error) {
      // A record of `get` may lack its value, or have a decimal lease ID. The wrong format is then the better
      // explanation.
      this.#signs?.check();
      throw error;
    }
  }

  /**
   * Throws if the export has a header but no trailer. Otherwise returns the header, if any, and whether the file is
   * partial or edited.
   */
  finish(): FileFacts {
    this.#signs?.check();
    if (this.#header === undefined)
      return { partialReason: "the export lacks its first and last line, so it may be cut off", warnings: [] };
    if (this.#statedCount === undefined) {
      throw this.#error('the export is cut off: its last line, with "etcd_export_end", is missing; export it again');
    }

    const isEdited = this.#statedCount !== this.#count;
    const warning = `the export was written with ${this.#statedCount} keys, and now has ${this.#count}`;
    return { header: this.#header, isEdited, warnings: isEdited ? [warning] : [] };
  }

  #readHeader(fields: Fields): void {
    const line = this.#line;
    if (this.#header !== undefined || this.#count > 0)
      throw this.#error('"etcd_export" must be on the first line only');

    const version = countField(fields["etcd_export"], { name: "etcd_export", line });
    if (version !== exportVersion) {
      throw this.#error(`the export has format version ${version}, and this release reads version ${exportVersion}`);
    }

    const hasPrefix = "prefix" in fields || "prefix_base64" in fields;
    this.#header = {
      prefix: hasPrefix ? bytesOf(fields, { name: "prefix", line }) : undefined,
      revision: countField(fields["revision"], { name: "revision", line }),
    };
  }

  #readTrailer(fields: Fields): void {
    if (this.#header === undefined) {
      throw this.#error('the export is cut off: its first line, with "etcd_export", is missing; export it again');
    }
    this.#statedCount = countField(fields["keys"], { name: "keys", line: this.#line });
  }

  #error(reason: string): KeyFileError {
    return new KeyFileError(this.#line, reason);
  }
}

function entryOf(fields: Fields, line: number): FileEntry {
  for (const name in fields) if (!recordFields.has(name)) throw new KeyFileError(line, `unknown field ${quoted(name)}`);

  const count = (name: string) => countField(fields[name], { name, line });
  const lease = leaseOf(fields["lease"], line);
  const ttl = fields["ttl"] === undefined || fields["ttl"] === null ? undefined : count("ttl");
  if (ttl !== undefined && lease === 0n) throw new KeyFileError(line, 'ttl needs a lease, such as "lease":"1"');

  return {
    key: bytesOf(fields, { name: "key", line }),
    value: bytesOf(fields, { name: "value", line }),
    createRevision: count("create_revision"),
    modRevision: count("mod_revision"),
    version: count("version"),
    lease,
    ttl,
    line,
  };
}

const base64Names = { key: "key_base64", value: "value_base64", prefix: "prefix_base64" } as const;

function bytesOf(fields: Fields, place: FieldPlace & { name: keyof typeof base64Names }): Uint8Array {
  const { name, line } = place;
  const base64Name = base64Names[name];
  if (fields[base64Name] === undefined) return textField(fields[name], place);

  if (fields[name] !== undefined) throw new KeyFileError(line, `${name} and ${base64Name} are both set; remove one`);
  return base64Field(fields[base64Name], { name: base64Name, line });
}

function leaseOf(value: unknown, line: number): bigint {
  if (value === undefined || value === null) return 0n;

  const match = typeof value === "string" ? /^(-?)([\da-f]{1,16})$/i.exec(value) : null;
  if (match === null) throw new KeyFileError(line, "lease must be a hexadecimal ID in quotes");

  const magnitude = BigInt(`0x${match[2]}`);
  return BigInt.asIntN(64, match[1] === "-" ? -magnitude : magnitude);
}
