/**
 * Collects which blocks of the core the simulation has reached, from V8's block coverage, across threads and runs. A
 * module's record starts again when the module has changed.
 */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const packages = fileURLToPath(new URL("../../../../../packages/", import.meta.url));
/** The measured folders, below `packages/`. */
const folders = ["raft/dist", "server/dist/member", "server/dist/storage/wal", "server/dist/state/lease"];

/** A span of a compiled module's text, from `start` up to but not including `end`. */
export type Span = readonly [start: number, end: number];

/** A compiled module, and the spans of it that no schedule has reached. */
export interface ModuleCoverage {
  /** The absolute path of the module. */
  readonly path: string;
  readonly code: string;
  unreached: readonly Span[];
}

type Saved = Record<string, readonly Span[]>;

/** The coverage of the measured folders, kept in a file. */
export class ReachedCode {
  readonly #file: string;
  /** The measured modules, by their URL. */
  readonly #modules = new Map<string, ModuleCoverage>();

  /** Continues from the runs that `file` records, if it exists. */
  constructor(file: string) {
    this.#file = file;
    const saved = existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as Saved) : {};

    for (const path of folders.flatMap(modulesIn)) {
      const code = readFileSync(path, "utf8");
      this.#modules.set(pathToFileURL(path).href, {
        path,
        code,
        unreached: saved[digestOf(code)] ?? [[0, code.length]],
      });
    }
  }

  get modules(): readonly ModuleCoverage[] {
    return [...this.#modules.values()];
  }

  /** Adds what one thread has reached. */
  add(scripts: readonly Profiler.ScriptCoverage[]): void {
    for (const { url, functions } of scripts) {
      const module = this.#modules.get(url);
      if (module !== undefined) module.unreached = stillUnreached(module.unreached, functions);
    }
  }

  save(): void {
    const saved = Object.fromEntries(this.modules.map(({ code, unreached }) => [digestOf(code), unreached]));
    writeFileSync(this.#file, JSON.stringify(saved));
  }
}

/** Returns the parts of `spans` whose innermost range in V8's report has a count of 0. */
export function stillUnreached(spans: readonly Span[], functions: readonly Profiler.FunctionCoverage[]): Span[] {
  const ranges = functions.flatMap((each) => each.ranges);
  ranges.sort((a, b) => a.startOffset - b.startOffset || b.endOffset - a.endOffset);

  const isReached = new Uint8Array(spans.at(-1)?.[1] ?? 0);
  for (const { startOffset, endOffset, count } of ranges) isReached.fill(count > 0 ? 1 : 0, startOffset, endOffset);

  const left: Span[] = [];
  for (const [from, to] of spans) {
    for (let start = isReached.indexOf(0, from); start >= 0 && start < to; ) {
      const next = isReached.indexOf(1, start);
      const end = next < 0 ? to : Math.min(next, to);
      left.push([start, end]);
      start = isReached.indexOf(0, end);
    }
  }
  return left;
}

/** Returns the compiled production modules below a folder. Stale output of deleted sources is left out. */
function modulesIn(folder: string): string[] {
  const names = readdirSync(join(packages, folder), { recursive: true, encoding: "utf8" }).sort();
  return names
    .filter((name) => name.endsWith(".js") && !/\.test\.js$|(^|\/)(testing\/|index\.js$)/.test(name))
    .filter((name) => existsSync(join(packages, folder.replace("dist", "src"), name.replace(/js$/, "ts"))))
    .map((name) => join(packages, folder, name));
}

function digestOf(code: string): string {
  return createHash("sha256").update(code).digest("hex");
}
