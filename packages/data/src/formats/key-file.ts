/**
 * Opens a file of keys in any of the import formats, and validates all of it. A sorted export is streamed each time its
 * keys are read, so its size is unlimited. Every other file is sorted in memory.
 */
import { compareBytes, hasPrefix, type KeyRecord } from "../keys/index.ts";
import { ExportReader } from "./export-reader.ts";
import type { FileContent, FileEntry, FileFacts } from "./file-entry.ts";
import { notAMap, readJsonFormat } from "./json-formats.ts";
import { KeyFileError, quoted } from "./key-file-error.ts";
import type { KeyFileFormat } from "./key-file-formats.ts";
import { parseJson } from "./parse-json.ts";
import { type Chunks, readLines, textLengthMax } from "./read-lines.ts";
import { readYamlMap } from "./yaml-map.ts";

/** A key file whose entire content has been validated. */
export interface KeyFile extends FileFacts {
  /** The prefix that was exported, even if an edit has added or renamed keys so that `header` no longer has it. */
  readonly exportedPrefix?: Uint8Array | undefined;
  readonly keyCount: number;
  /** The combined size of all keys and values. */
  readonly totalBytes: number;
  /** The entry with the largest combined size of key and value. */
  readonly largest: FileEntry | undefined;
  /** Returns the keys in key order. */
  records(): AsyncIterable<FileEntry> | Iterable<FileEntry>;
}

/** Hints for recognizing the format of a file. */
export interface KeyFileOptions {
  /** The format of the file. Default: detected from its content and name. */
  readonly format?: KeyFileFormat | undefined;
  /** The file's name, whose extension distinguishes flow-style YAML from JSON. */
  readonly name?: string | undefined;
  /** Whether the nested maps and lists of a JSON or YAML map become paths. By default they are an error. */
  readonly isNested?: boolean | undefined;
}

/** Validates a file. `open` must return the same bytes each time. Rejects with `KeyFileError` at the first fault. */
export async function openKeyFile(open: () => Chunks, options: KeyFileOptions = {}): Promise<KeyFile> {
  const isLineByLine = (options.format ?? "export") === "export" && (await beginsWithExportLine(open()));
  if (!isLineByLine) return sortedInMemory(await readDocument(open(), options));

  if (options.isNested === true) throw notAMap(1, "export");

  const reader = new ExportReader({ isFormatGiven: options.format !== undefined });
  const survey = new Survey();
  for await (const entry of exportEntries(open(), reader)) survey.add(entry);

  const facts = reader.finish();
  const records = () => exportEntries(open(), new ExportReader({ isFormatGiven: true }));
  if (survey.firstUnsorted === undefined) return survey.describe(facts, records);

  if (survey.totalBytes > 4 * textLengthMax) {
    throw new KeyFileError(
      survey.firstUnsorted.line,
      "the key is out of order, and an export above 1 GiB must be sorted",
    );
  }
  const entries: FileEntry[] = [];
  for await (const entry of records()) entries.push(entry);
  return sortedInMemory({ ...facts, entries });
}

/** Returns whether the first line is a header or a key with its revision, as `writeExport` and `jq -c` write them. */
async function beginsWithExportLine(chunks: Chunks): Promise<boolean> {
  for await (const lines of readLines(chunks)) {
    const first = lines.find((line) => line.trim() !== "")?.trim();
    if (first === undefined) continue;

    const isKey = first.startsWith('{"key') && first.includes(',"mod_revision":');
    return first.endsWith("}") && (isKey || /^\{\s*"etcd_export"/.test(first));
  }
  return false;
}

async function* exportEntries(chunks: Chunks, reader: ExportReader): AsyncGenerator<FileEntry> {
  let line = 0;
  for await (const lines of readLines(chunks)) {
    for (const text of lines) {
      line++;
      if (text.trim() === "") continue;
      const entry = reader.read(parseLine(text, line), line);
      if (entry !== undefined) yield entry;
    }
  }
  reader.finish();
}

function parseLine(text: string, line: number): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Parse again with `parseJson`, whose error names the cause without quoting a value that may be secret.
    parseJson(text, line);
    throw new KeyFileError(line, "invalid JSON: expected one object, without a trailing comma or leading zeros");
  }
}

async function readDocument(chunks: Chunks, options: KeyFileOptions): Promise<FileContent> {
  const { format, name = "", isNested = false } = options;
  const lines: string[] = [];
  let length = 0;
  for await (const group of readLines(chunks)) {
    for (const line of group) {
      lines.push(line);
      length += line.length + 1;
    }
    if (length > textLengthMax) throw new KeyFileError(lines.length, "only an export may be larger than 256 MiB");
  }

  const text = lines.join("\n");
  if (text.trim() === "") throw new KeyFileError(1, "the file is empty; to mean no keys, write {} into it");
  if (text.startsWith("```")) throw new KeyFileError(1, "the file is a Markdown code block; remove the lines with ```");

  const looksLikeJson = /\.jsonl?$/i.test(name) || (/^\s*[[{]/.test(text) && !/\.ya?ml$/i.test(name));
  if (format === "yaml" || (format === undefined && !looksLikeJson)) {
    return readYamlMap(text, { isNested, isFormatGiven: format !== undefined });
  }
  return readJsonFormat(text, { givenFormat: format, isNested });
}

function sortedInMemory({ entries, ...facts }: FileContent): KeyFile {
  entries.sort((left, right) => compareBytes(left.key, right.key));

  const survey = new Survey();
  for (const entry of entries) survey.add(entry);
  return survey.describe(facts, () => entries);
}

const sizeOf = ({ key, value }: KeyRecord): number => key.length + value.length;

/**
 * Collects statistics on the entries of a file, such as count, size and order. Rejects empty keys and adjacent
 * duplicates.
 */
class Survey {
  firstUnsorted: FileEntry | undefined;
  totalBytes = 0;
  #keyCount = 0;
  #first: FileEntry | undefined;
  #last: FileEntry | undefined;
  #largest: FileEntry | undefined;

  add(entry: FileEntry): void {
    if (entry.key.length === 0) throw new KeyFileError(entry.line, "the key is empty, which etcd does not allow");

    const order = this.#last === undefined ? -1 : compareBytes(this.#last.key, entry.key);
    if (order > 0) this.firstUnsorted ??= entry;
    if (order === 0) {
      const key = quoted(new TextDecoder().decode(entry.key));
      throw new KeyFileError(entry.line, `${key} is already defined on line ${this.#last?.line}`);
    }

    this.#keyCount++;
    this.totalBytes += sizeOf(entry);
    this.#first ??= entry;
    this.#last = entry;
    if (this.#largest === undefined || sizeOf(entry) > sizeOf(this.#largest)) this.#largest = entry;
  }

  /** Returns the `KeyFile` with the measured statistics. The entries must have been added in key order. */
  describe(facts: FileFacts, records: KeyFile["records"]): KeyFile {
    // If keys were renamed or added outside the prefix, the header no longer describes the file.
    const prefix = facts.header?.prefix;
    const hasStrayKeys = prefix && [this.#first, this.#last].some((entry) => entry && !hasPrefix(entry.key, prefix));
    const header = hasStrayKeys ? { prefix: undefined, revision: 0 } : facts.header;

    return {
      ...facts,
      header,
      exportedPrefix: prefix,
      keyCount: this.#keyCount,
      totalBytes: this.totalBytes,
      largest: this.#largest,
      records,
    };
  }
}
