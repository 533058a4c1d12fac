/** Lists the blocks of the core that no schedule has reached, and for which `unscheduled.ts` gives no reason. */
import { readFileSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import ts from "typescript";
import type { ModuleCoverage, ReachedCode } from "./reached-code.ts";
import { reasonFor } from "./unscheduled.ts";

const excerptLength = 110;

/** A piece of a module that no schedule has reached. */
export interface UnreachedBlock {
  /** The source file, below `packages/`. */
  readonly file: string;
  readonly line: number;
  /** The function or method that the block is in. */
  readonly owner: string;
  /** The block's compiled code, on one line and without comments. */
  readonly text: string;
}

/** Prints the unexplained blocks, and the number of blocks for each reason. */
export function printUnreached(reached: ReachedCode, print: (line: string) => void): void {
  const counts = new Map<string, number>();
  for (const block of reached.modules.flatMap(blocksOf)) {
    const reason = reasonFor(block);
    if (reason === undefined)
      print(`${block.file}:${block.line} ${block.owner}: ${block.text.slice(0, excerptLength)}`);

    const label = reason ?? "without a reason (listed above)";
    counts.set(label, (counts.get(label) ?? 0) + 1);
  }

  print("unreached blocks:");
  for (const [label, count] of [...counts].sort(([, a], [, b]) => b - a))
    print(`${String(count).padStart(6)} ${label}`);
}

function blocksOf({ path, code, unreached }: ModuleCoverage): UnreachedBlock[] {
  if (unreached.length === 0) return [];
  const file = path.replace(/.*\/packages\/(\w+)\/dist\/(.*)\.js$/, "$1/src/$2.ts");
  const tree = ts.createSourceFile(path, code, ts.ScriptTarget.Latest);
  const map = new SourceMap(JSON.parse(readFileSync(`${path}.map`, "utf8")) as SourceMapPayload);

  return unreached.flatMap(([from, end]) => {
    const raw = code.slice(from, end);
    const text = raw
      .replace(/\/\*.*?\*\/|(^|\s)\/\/[^\n]*/gs, "")
      .replace(/\s+/g, " ")
      .trim();
    // V8 also reports the closing braces after a `return` or `throw`.
    if (!/\w/.test(text) || text === "export {};") return [];

    const start = from + raw.search(/\S/);
    const { line, character } = tree.getLineAndCharacterOfPosition(start);
    const entry = map.findEntry(line, character);
    return { file, line: "originalLine" in entry ? entry.originalLine + 1 : 1, owner: ownerAt(tree, start), text };
  });
}

/** Returns the name of the top-level declaration or class member at a position. */
function ownerAt(tree: ts.SourceFile, position: number): string {
  const contains = ({ pos, end }: ts.Node) => pos <= position && position < end;
  const statement = tree.statements.find(contains);
  const owner =
    statement !== undefined && ts.isClassDeclaration(statement) ? statement.members.find(contains) : statement;
  if (owner === undefined) return "module";

  if (ts.isConstructorDeclaration(owner)) return "constructor";
  return ts.getNameOfDeclaration(owner as ts.Node as ts.Declaration)?.getText(tree) ?? "module";
}
