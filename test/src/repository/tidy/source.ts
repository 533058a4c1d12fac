/**
 * One parsed source file, as every tidy rule sees it: its path from the root of the repository, its text and its syntax
 * tree. Rules are pure functions of sources, so each can be shown failing on a sample that exists only in memory.
 */
import ts from "typescript";

/** A source file with its tree; `path` uses forward slashes and starts at the root of the repository. */
export interface Source {
  readonly path: string;
  readonly text: string;
  readonly tree: ts.SourceFile;
}

/** One violation of a rule, and its location. */
export interface Finding {
  readonly rule: string;
  readonly path: string;
  /** Line in the file, counted from 1. */
  readonly line: number;
  readonly message: string;
}

/** A rule checks one file and returns its violations, or an empty list. */
export type Rule = (source: Source) => Finding[];

/** Parses a file's text; syntax errors are ignored, because the compiler reports them. */
export function parseSource(path: string, text: string): Source {
  const kind = path.endsWith(".mjs") ? ts.ScriptKind.JS : path.endsWith(".tsx") ? ts.ScriptKind.TSX : ts.ScriptKind.TS;
  return { path, text, tree: ts.createSourceFile(path, text, ts.ScriptTarget.ES2023, true, kind) };
}

/** Returns the 1-based line number of a character offset. */
export function lineOf(source: Source, offset: number): number {
  return source.tree.getLineAndCharacterOfPosition(offset).line + 1;
}

/** Makes a finding at a character offset. */
export function findingAt(source: Source, offset: number, what: { rule: string; message: string }): Finding {
  return { ...what, path: source.path, line: lineOf(source, offset) };
}

/** Formats a finding as one line: `path:line rule: message`. */
export function formatFinding(finding: Finding): string {
  return `${finding.path}:${finding.line} ${finding.rule}: ${finding.message}`;
}

/** Calls `visit` for every node of the tree, parents first. */
export function walkTree(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => walkTree(child, visit));
}

/** Returns true for `x.test.ts` files. */
export function isTest(path: string): boolean {
  return path.endsWith(".test.ts");
}

/** Returns whether a path is inside a `generated/` folder. */
export function isGenerated(path: string): boolean {
  return path.includes("/generated/");
}

/** Returns whether a path is inside a folder named `folder`, at any depth. */
export function isBelow(path: string, folder: string): boolean {
  return path.split("/").slice(0, -1).includes(folder);
}

/** True for material that only tests use, which is in `testing/` folders. */
export function isTestMaterial(path: string): boolean {
  return isBelow(path, "testing");
}
