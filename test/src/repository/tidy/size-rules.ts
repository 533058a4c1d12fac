/**
 * Size limits: a function has at most 70 lines, and a file at most 500. Generated files are exempt. The file limit does
 * not apply to tables, that is files whose lines are mostly literals. In tests, a `describe` body may have up to 150
 * lines, but a single test is still limited to 70.
 */
import ts from "typescript";
import { type Finding, findingAt, isGenerated, isTest, lineOf, type Rule, type Source, walkTree } from "./source.ts";

/** The maximum number of lines in a function, its signature and braces included. */
export const functionLinesMax = 70;
/** The maximum number of lines in a `describe` or `suite` callback. */
export const suiteLinesMax = 150;
/** The maximum number of lines in a file. */
export const fileLinesMax = 500;
/** A file counts as a table if at least this share of its lines is inside literals. */
const tableShare = 0.8;

/** Reports each function that is longer than `functionLinesMax`, or than `suiteLinesMax` for a `describe` body. */
export const functionSizeRule: Rule = (source) => {
  if (isGenerated(source.path)) return [];
  const findings: Finding[] = [];
  walkTree(source.tree, (node) => {
    if (!isFunction(node)) return;
    const lines = linesOf(source, node);
    const most = isTest(source.path) && isSuite(node) ? suiteLinesMax : functionLinesMax;
    if (lines <= most) return;
    const message = `${nameOf(node)} has ${lines} lines, at most ${most}`;
    findings.push(findingAt(source, node.getStart(source.tree), { rule: "function size", message }));
  });
  return findings;
};

/** Checks the length of a file. */
export const fileSizeRule: Rule = (source) => {
  const lines = lineOf(source, source.text.trimEnd().length);
  if (lines <= fileLinesMax || isGenerated(source.path) || isTable(source, lines)) return [];
  return [{ rule: "file size", path: source.path, line: 1, message: `${lines} lines, at most ${fileLinesMax}` }];
};

/**
 * Rejects the spread of an object literal, which packs properties onto one line and so evades the formatter and these
 * limits.
 */
export const literalSpreadRule: Rule = (source) => {
  const findings: Finding[] = [];
  walkTree(source.tree, (node) => {
    const isSpread = ts.isSpreadAssignment(node) || ts.isJsxSpreadAttribute(node);
    if (!isSpread || !ts.isObjectLiteralExpression(node.expression)) return;
    const message = "write the properties out instead of spreading an object literal";
    findings.push(findingAt(source, node.getStart(source.tree), { rule: "literal spread", message }));
  });
  return findings;
};

/** Rejects `const [a, b] = [x, y]`, which packs several declarations onto one line. A swap by assignment is allowed. */
export const packedDeclarationRule: Rule = (source) => {
  const findings: Finding[] = [];
  walkTree(source.tree, (node) => {
    if (!ts.isVariableDeclaration(node) || !ts.isArrayBindingPattern(node.name)) return;
    if (node.initializer === undefined || !isFixedList(node.initializer)) return;
    const message = "write one declaration per line instead of destructuring an array literal";
    findings.push(findingAt(source, node.getStart(source.tree), { rule: "packed declaration", message }));
  });
  return findings;
};

/** Returns true for an array literal without a spread, with or without a type assertion. */
function isFixedList(node: ts.Expression): boolean {
  if (ts.isAsExpression(node) || ts.isSatisfiesExpression(node)) return isFixedList(node.expression);
  return ts.isArrayLiteralExpression(node) && !node.elements.some(ts.isSpreadElement);
}

function isFunction(node: ts.Node): node is ts.FunctionLikeDeclaration {
  return ts.isFunctionLike(node) && "body" in node && node.body !== undefined;
}

function linesOf(source: Source, node: ts.Node): number {
  return lineOf(source, node.end) - lineOf(source, node.getStart(source.tree)) + 1;
}

/** Returns true if `node` is the callback of `describe(…)` or `suite(…)`. */
function isSuite(node: ts.Node): boolean {
  const call = node.parent;
  if (!ts.isCallExpression(call) || !ts.isIdentifier(call.expression)) return false;
  return call.expression.text === "describe" || call.expression.text === "suite";
}

function nameOf(node: ts.FunctionLikeDeclaration): string {
  if (node.name !== undefined) return node.name.getText();
  const { parent } = node;
  return ts.isVariableDeclaration(parent) || ts.isPropertyAssignment(parent) ? parent.name.getText() : "a function";
}

function isTable(source: Source, lines: number): boolean {
  let inLiterals = 0;
  for (const statement of source.tree.statements) {
    if (!ts.isVariableStatement(statement)) continue;
    for (const { initializer } of statement.declarationList.declarations) {
      if (initializer !== undefined && isLiteral(initializer)) inLiterals += linesOf(source, initializer);
    }
  }
  return inLiterals >= lines * tableShare;
}

function isLiteral(node: ts.Expression): boolean {
  if (ts.isAsExpression(node) || ts.isSatisfiesExpression(node)) return isLiteral(node.expression);
  if (ts.isNewExpression(node)) return node.arguments?.some(isLiteral) ?? false;
  return ts.isArrayLiteralExpression(node) || ts.isObjectLiteralExpression(node);
}
