/**
 * Compiles all mutants of a source file into one module, in which a global switch selects the active one (mutant
 * schemata). StrykerJS's instrumenter finds and places the mutants. It is installed into the cache on first use.
 */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import ts from "typescript";
import { runProgram } from "../../harness/index.ts";
import { digest, type Mutant } from "./mutant.ts";

const stryker = "@stryker-mutator/instrumenter";
/** The last major release that runs on Node 20. `link` depends on the names of its helper functions. */
const strykerVersion = "9.6.1";

/** A compiled module with calls of Stryker's helpers. Its mutants are numbered from 0. */
export interface Instrumented {
  readonly code: string;
  readonly mutants: readonly Mutant[];
}

/** A mutant as Stryker reports it. Lines and columns count from 0. */
export interface StrykerMutant {
  readonly id: string;
  readonly mutatorName: string;
  readonly replacement: string;
  readonly location: Readonly<Record<"start" | "end", { readonly line: number; readonly column: number }>>;
}

interface Instrumenter {
  instrument(
    files: readonly { name: string; content: string; mutate: true }[],
    options: object,
  ): Promise<{ files: readonly { content: string }[]; mutants: readonly StrykerMutant[] }>;
}

/** Instruments and compiles a TypeScript file with all of Stryker's mutators. The result is cached below `cache`. */
export async function instrument(file: string, source: string, cache: string): Promise<Instrumented> {
  const home = join(cache, `stryker-${strykerVersion}`);
  const cached = join(home, "output", `${digest(file, source)}.json`);
  if (existsSync(cached)) return JSON.parse(readFileSync(cached, "utf8")) as Instrumented;

  const instrumenter = await loadInstrumenter(home);
  const options = { plugins: null, excludedMutations: [], ignorers: [], noHeader: true };
  const { files, mutants } = await instrumenter.instrument([{ name: file, content: source, mutate: true }], options);

  const compilerOptions = {
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.ESNext,
    verbatimModuleSyntax: true,
    rewriteRelativeImportExtensions: true,
    removeComments: true,
  };
  const code = ts.transpileModule(files[0]!.content, { compilerOptions }).outputText;
  const result = { code, mutants: identify(file, source, mutants) };

  mkdirSync(join(home, "output"), { recursive: true });
  writeFileSync(cached, JSON.stringify(result));
  return result;
}

/**
 * Gives each of Stryker's mutants its original code and a stable ID. Equal changes of equal lines are told apart by
 * their order.
 */
export function identify(file: string, source: string, found: readonly StrykerMutant[]): Mutant[] {
  const lines = source.split("\n");
  const counts = new Map<string, number>();

  return found.map(({ id, mutatorName, replacement, location: { start, end } }) => {
    const spanned = lines.slice(start.line, end.line + 1);
    const original = spanned.with(-1, spanned.at(-1)!.slice(0, end.column)).join("\n").slice(start.column);

    const key = digest(file, spanned[0]!.trim(), original, replacement);
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);

    const line = start.line + 1;
    return { id: digest(key, count), number: Number(id), file, line, mutator: mutatorName, original, replacement };
  });
}

/**
 * Replaces the calls of Stryker's helpers with direct use of the `MutantSwitch`, which is much faster in hot loops, and
 * adds `first` to the mutants' numbers.
 */
export function link(code: string, first: number): string {
  const numbersIn = (list: string) => list.match(/\d+/g)!.map((id) => first + Number(id));
  const isActive = (list: string) => `($mutants.active === ${numbersIn(list)[0]})`;
  const markReached = (list: string) => numbersIn(list).map((number) => `$mutants.reached[${number}] = `);

  const linked = code
    .replace(/stryMutAct_9fa48\(([^)]+)\)/g, (_, list: string) => isActive(list))
    .replace(/stryCov_9fa48\(([^)]+)\)/g, (_, list: string) => `(${markReached(list).join("")}1)`);
  return `const $mutants = globalThis.mutantSwitch;\n${linked}`;
}

async function loadInstrumenter(home: string): Promise<Instrumenter> {
  const mark = join(home, "installed");
  if (!existsSync(mark)) {
    const args = ["install", "--prefix", home, "--ignore-scripts", "--no-audit", `${stryker}@${strykerVersion}`];
    const { code, stderr } = await runProgram("npm", args, { timeout: 300_000 });
    assert.ok(code === 0, `npm ${args.join(" ")} failed: ${stderr}`);
    writeFileSync(mark, "");
  }

  const entry = pathToFileURL(createRequire(mark).resolve(stryker)).href;
  const loaded = (await import(entry)) as { Instrumenter: new (logger: object) => Instrumenter };
  return new loaded.Instrumenter({ debug() {}, info() {}, warn: console.warn, isDebugEnabled: () => false });
}
