/**
 * Static files of the dashboard, from `dist/dashboard`. All of them (a few hundred kilobytes) are read and cached
 * together. `x.js.br` and `x.js.gz` are precompressed variants of `x.js`.
 */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { PageFile, PageFiles } from "../../ports/index.ts";

/**
 * The directories that may hold the built dashboard. They are relative to this module's location when it is in the
 * bundled executable, in a bundled library chunk, and compiled in a source checkout, respectively.
 */
const places = ["./dashboard/", "../dashboard/", "../../../../../dist/dashboard/"];
const encodings: Readonly<Record<string, string>> = { ".br": "br", ".gz": "gzip" };
const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
  ".png": "image/png",
  ".ico": "image/x-icon",
  ".json": "application/json",
  ".txt": "text/plain; charset=utf-8",
  ".webmanifest": "application/manifest+json",
};
const tagLetters = 20;

/** Looks up dashboard files by relative path. Finds nothing if the dashboard has not been built. */
export class BuiltPage implements PageFiles {
  readonly #folders: readonly string[];
  #files: ReadonlyMap<string, PageFile> | undefined;

  /** Uses the first of `folders` that contains an `index.html`. */
  constructor(folders = places.map((place) => fileURLToPath(new URL(place, import.meta.url)))) {
    this.#folders = folders;
  }

  find(path: string): PageFile | undefined {
    return this.load().get(path);
  }

  /** Returns all files by path, and reads them if that has not happened yet. */
  load(): ReadonlyMap<string, PageFile> {
    this.#files ??= this.#folders.map(readFolder).find((files) => files.has("index.html")) ?? new Map();
    return this.#files;
  }
}

/** The dashboard of this installation, shared by all members of the process. */
export const installedPage: BuiltPage = new BuiltPage();

function readFolder(folder: string): ReadonlyMap<string, PageFile> {
  const contents = new Map(namesIn(folder).map((name) => [name, readFileSync(join(folder, name))]));
  const files = new Map<string, PageFile>();
  for (const [name, identity] of contents) {
    if (encodings[extname(name)] !== undefined) continue;
    const packed = Object.entries(encodings).flatMap(([ending, encoding]) => {
      const content = contents.get(name + ending);
      return content === undefined ? [] : [[encoding, content] as const];
    });
    files.set(name, {
      type: types[extname(name)] ?? "application/octet-stream",
      tag: createHash("sha256").update(identity).digest("base64url").slice(0, tagLetters),
      forms: { identity, ...Object.fromEntries(packed) },
    });
  }
  return files;
}

/** Returns the `/`-separated relative paths of all files under a directory; empty if it cannot be read. */
function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name).slice(folder.length).replaceAll("\\", "/").replace(/^\//, ""));
  } catch {
    return [];
  }
}
