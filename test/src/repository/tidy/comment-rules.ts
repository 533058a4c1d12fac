/**
 * Rules for comments: a source file starts with a comment, and no comment is a to-do note or commented-out code. Doc
 * comments may contain code, as examples. A doc comment starts with what the thing does, returns or holds.
 */
import ts from "typescript";
import { type Finding, findingAt, isGenerated, isTest, lineOf, type Rule, type Source } from "./source.ts";

/** A comment's offset in its file, and its text including the comment markers. */
export interface Comment {
  readonly offset: number;
  readonly text: string;
}

const reminder = new RegExp(`\\b(${["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"].join("|")})\\b`);

/** Returns all comments of a file in source order, without duplicates. */
export function commentsOf(source: Source): Comment[] {
  const found = new Map<number, Comment>();
  const add = (ranges: readonly ts.CommentRange[] | undefined): void => {
    for (const { pos, end } of ranges ?? []) found.set(pos, { offset: pos, text: source.text.slice(pos, end) });
  };
  const visit = (node: ts.Node): void => {
    if (node.kind >= ts.SyntaxKind.FirstJSDocNode && node.kind <= ts.SyntaxKind.LastJSDocNode) return;
    const children = node.getChildren(source.tree);
    if (children.length === 0 && node.kind !== ts.SyntaxKind.JsxText) {
      add(ts.getLeadingCommentRanges(source.text, node.getFullStart()));
      add(ts.getTrailingCommentRanges(source.text, node.end));
    }
    for (const child of children) visit(child);
  };
  visit(source.tree);
  return [...found.values()].sort((left, right) => left.offset - right.offset);
}

/** Rejects to-do comments, because open questions belong in an issue. */
export const reminderRule: Rule = (source) => {
  const findings: Finding[] = [];
  for (const { offset, text } of commentsOf(source)) {
    const match = reminder.exec(text);
    if (match !== null) {
      const message = `${match[1]}: finish it, or open an issue`;
      findings.push(findingAt(source, offset + match.index, { rule: "reminders", message }));
    }
  }
  return findings;
};

/** Rejects commented-out code, which version control already keeps. */
export const deadCodeRule: Rule = (source) => {
  const findings: Finding[] = [];
  for (const { offset, text } of commentsOf(source)) {
    if (text.startsWith("/**")) continue;
    const dead = text.split("\n").map(stripMarkers).find(looksLikeCode);
    if (dead !== undefined) {
      findings.push(findingAt(source, offset, { rule: "dead code", message: `commented-out code: ${dead}` }));
    }
  }
  return findings;
};

/** The maximum width of a line. It equals the `lineWidth` to which Biome formats the code. */
export const columnsMax = 120;
const directive = /^\/[/*]\s*(biome-ignore|oxlint-|@ts-)/;

/**
 * Rejects a comment that extends beyond `columnsMax`, because Biome does not wrap comments. A lint directive, a table
 * row and a single word, such as a URL, cannot be wrapped.
 */
export const columnsRule: Rule = (source) => {
  const lines = source.text.split("\n");
  if (isGenerated(source.path) || lines.every((line) => line.length <= columnsMax)) return [];

  return commentsOf(source).flatMap(({ offset, text }) => {
    if (directive.test(text)) return [];
    const first = lineOf(source, offset);

    return text.split("\n").flatMap((part, index) => {
      const line = first + index;
      const columns = [...lines[line - 1]!].length;
      if (columns <= columnsMax || /^(\|.*|\S*)$/.test(stripMarkers(part))) return [];
      return [{ rule: "columns", path: source.path, line, message: `${columns} columns, at most ${columnsMax}` }];
    });
  });
};

/** The minimum number of words in a doc comment. */
export const contractWordsMin = 5;
const riddle = /^(what|who|whom|whose|whoever)$/i;

/**
 * Requires every doc comment to start with what the thing does, returns or holds. It rejects a comment that starts with
 * "What" or "Who", or has fewer than five words. Tests, generated files and comments that start with a tag are exempt.
 */
export const contractRule: Rule = (source) => {
  if (isTest(source.path) || isGenerated(source.path)) return [];
  return commentsOf(source).flatMap(({ offset, text }) => {
    const words = wordsOf(text);
    if (!text.startsWith("/**") || words[0]?.startsWith("@")) return [];
    const problem = riddle.test(words[0] ?? "") ? "begins with a riddle" : "is too short";
    if (problem === "is too short" && words.length >= contractWordsMin) return [];
    const message = `a doc comment ${problem}, say the contract first: ${words.slice(0, 8).join(" ")}`;
    return [findingAt(source, offset, { rule: "contracts", message })];
  });
};

function wordsOf(comment: string): string[] {
  const words = comment.split("\n").flatMap((line) => stripMarkers(line).split(/\s+/));
  return words.filter((word) => /[\p{L}\p{N}]/u.test(word));
}

function stripMarkers(line: string): string {
  return line
    .replace(/^\s*(\/\/|\/\*|\*)\s?/, "")
    .replace(/\*\/\s*$/, "")
    .trim();
}

function looksLikeCode(line: string): boolean {
  const isShaped =
    /[;{]$/.test(line) || /^(const|let|import|export|return|await|throw|if|for|while)\b.*[=({"']/.test(line);
  return isShaped && line.length > 3 && (parses(line) || parses(`${line}}`));
}

function parses(line: string): boolean {
  const { diagnostics } = ts.transpileModule(`async function f() {${line}}`, {
    reportDiagnostics: true,
    compilerOptions: { target: ts.ScriptTarget.ES2023 },
  });
  return diagnostics?.length === 0;
}

/** Requires a comment at the top of every file except tests, generated files and files that only re-export. */
export const openingRule: Rule = (source) => {
  const exempt = isTest(source.path) || isGenerated(source.path) || source.tree.statements.every(isReExport);
  if (exempt || /^(#!.*\n)?\s*\/[/*]/.test(source.text)) return [];
  const message = "the file does not open with a comment that says what it is";
  return [{ rule: "opening comment", path: source.path, line: 1, message }];
};

function isReExport(statement: ts.Statement): boolean {
  return ts.isExportDeclaration(statement) || ts.isImportDeclaration(statement);
}
