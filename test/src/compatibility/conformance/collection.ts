/**
 * Storage of named JSON documents. The collection `PATH` is either a folder with one `NAME.json` per document, or the
 * file `PATH.jsonl.gz` with one document per line.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { sortedBy } from "./json.ts";

interface Named {
  readonly name: string;
}

/** Reads one JSON file. A document without a `name` is named after the file. */
export function readDocument<Document extends Named>(file: string): Document {
  return { name: basename(file, ".json"), ...JSON.parse(readFileSync(file, "utf8")) };
}

/** Returns the documents of a collection, or none if it does not exist. */
export function readCollection<Document extends Named>(path: string): Document[] {
  if (existsSync(path)) {
    const files = readdirSync(path).filter((file) => file.endsWith(".json"));
    return files.sort().map((file) => readDocument(join(path, file)));
  }

  const archive = `${path}.jsonl.gz`;
  if (!existsSync(archive)) return [];
  const lines = gunzipSync(readFileSync(archive)).toString().trimEnd().split("\n");
  return lines.map((line) => JSON.parse(line));
}

/** Adds a document, or replaces the one of the same name. A new collection is created as `PATH.jsonl.gz`. */
export function saveDocument<Document extends Named>(path: string, document: Document): void {
  if (existsSync(path)) return writeFileSync(join(path, `${document.name}.json`), lineOf(document));

  const others = readCollection(path).filter(({ name }) => name !== document.name);
  const lines = sortedBy([...others, document], ({ name }) => name).map(lineOf);

  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.jsonl.gz`, gzipSync(lines.join(""), { level: 9 }));
}

function lineOf(document: Named): string {
  return `${JSON.stringify(document)}\n`;
}
