/**
 * The width of lines of code. Biome wraps code but never a literal, so a long string must be split by hand, as
 * `"first part, " + "second part"`. The width of comments is checked in `comment-rules.ts`.
 */
import ts from "typescript";
import { columnsMax, commentsOf } from "./comment-rules.ts";
import { isGenerated, lineOf, type Rule, type Source, walkTree } from "./source.ts";

/** A literal excuses a long line only if it takes at least this many of its columns. */
const excusingColumnsMin = columnsMax / 2;
const testCall = /^(test|it|describe|suite|t\.test)$/;

/**
 * Rejects a line of code wider than `columnsMax`, except in a generated file, or if most of it is one of these:
 *
 * - a regular expression;
 * - a string without spaces, such as a URL, hex data or compact JSON;
 * - a line of a multi-line template, where a line break would change the text;
 * - a test title. For a split title, Biome would put each argument on its own line and indent the whole test.
 */
export const codeColumnsRule: Rule = (source) => {
  const lines = source.text.split("\n");
  if (isGenerated(source.path) || lines.every((line) => line.length <= columnsMax)) return [];

  const excused = new Set([...linesOfUnsplittable(source), ...linesEndingInComment(source)]);
  return lines.flatMap((text, index) => {
    const line = index + 1;
    const columns = [...text].length;
    if (columns <= columnsMax || excused.has(line)) return [];
    const message = `${columns} columns, at most ${columnsMax}: split the string with +, or name a part`;
    return [{ rule: "columns", path: source.path, line, message }];
  });
};

function linesOfUnsplittable(source: Source): number[] {
  const found: number[] = [];
  walkTree(source.tree, (node) => {
    if (!isUnsplittable(node)) return;
    const first = lineOf(source, node.getStart());
    for (const [index, part] of node.getText().split("\n").entries()) {
      if (part.length >= excusingColumnsMin) found.push(first + index);
    }
  });
  return found;
}

function isUnsplittable(node: ts.Node): boolean {
  if (ts.isRegularExpressionLiteral(node)) return true;
  if (!ts.isStringLiteralLike(node) && !ts.isTemplateExpression(node)) return false;
  const text = node.getText();
  return !text.includes(" ") || text.includes("\n") || isTestTitle(node);
}

function isTestTitle(node: ts.Node): boolean {
  const call = node.parent;
  return ts.isCallExpression(call) && call.arguments[0] === node && testCall.test(call.expression.getText());
}

/** Returns the lines whose last character belongs to a comment, which `columnsRule` judges. */
function linesEndingInComment(source: Source): number[] {
  return commentsOf(source).flatMap(({ offset, text }) => {
    const lines = text.split("\n").map((_, index) => lineOf(source, offset) + index);
    const next = source.text[offset + text.length] ?? "\n";
    return next === "\n" ? lines : lines.slice(0, -1);
  });
}
