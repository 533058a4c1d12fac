/**
 * Determinism: outside `adapters/` nothing uses the clock, randomness, the process or the event loop, so that a member
 * runs the same way twice from one seed. The check is by name and ignores scopes: a name that the file declares itself,
 * anywhere, never counts as a global. In the dashboard, browser globals also belong in `adapters/`.
 */
import ts from "typescript";
import { type Finding, findingAt, isBelow, isTest, type Rule, type Source, walkTree } from "./source.ts";

const bannedNames = new Set([
  "setTimeout",
  "setInterval",
  "setImmediate",
  "queueMicrotask",
  "clearTimeout",
  "clearInterval",
  "clearImmediate",
  "process",
  "Buffer",
  "performance",
  "console",
  "crypto",
  "fetch",
  "require",
  "globalThis",
  "NodeJS",
]);

const browserNames = new Set([
  "window",
  "document",
  "location",
  "history",
  "navigator",
  "localStorage",
  "sessionStorage",
  "addEventListener",
  "dispatchEvent",
  "matchMedia",
  "getComputedStyle",
  "requestAnimationFrame",
  "ResizeObserver",
  "alert",
  "confirm",
]);

const bannedMembers = new Set(["Date.now", "Math.random", "AbortSignal.timeout"]);

/**
 * Rejects nondeterministic globals, such as the clock and `process`, in the packages' production code and `testing/`
 * folders. Tools in `test/` and `bench/` are exempt.
 */
export const globalRule: Rule = (source) => {
  if (!source.path.startsWith("packages/") || isTest(source.path)) return [];
  const findings = platformFindings(source);
  if (isBelow(source.path, "adapters")) return findings;

  const isRoot = source.path === "packages/server/src/main.ts";
  const isPage = source.path.startsWith("packages/dashboard/");
  const own = declaredNames(source);
  walkTree(source.tree, (node) => {
    const name = bannedUse(node, own) ?? (isPage ? namedIn(browserNames, node) : undefined);
    if (name === undefined || own.has(name) || (isRoot && name === "process")) return;
    const message = `${name} outside adapters/: take it in through a port`;
    findings.push(findingAt(source, node.getStart(source.tree), { rule: "globals", message }));
  });
  return findings;
};

/** Keeps the differences between operating systems in one folder. */
function platformFindings(source: Source): Finding[] {
  const offset = source.path.includes("/adapters/system/") ? -1 : source.text.indexOf("process.platform");
  const message = "process.platform outside adapters/system/: add the difference to SystemCalls";
  return offset < 0 ? [] : [findingAt(source, offset, { rule: "globals", message })];
}

function bannedUse(node: ts.Node, own: ReadonlySet<string>): string | undefined {
  if (ts.isPropertyAccessExpression(node) && ts.isIdentifier(node.expression)) {
    const member = `${node.expression.text}.${node.name.text}`;
    if (bannedMembers.has(member) && !own.has(node.expression.text)) return member;
  }
  if (ts.isNewExpression(node) && isDate(node.expression) && !node.arguments?.length) return "new Date()";
  if (ts.isCallExpression(node) && isDate(node.expression)) return "Date()";
  return namedIn(bannedNames, node);
}

function namedIn(names: ReadonlySet<string>, node: ts.Node): string | undefined {
  return ts.isIdentifier(node) && names.has(node.text) && isReference(node) ? node.text : undefined;
}

function isDate(node: ts.Node): boolean {
  return ts.isIdentifier(node) && node.text === "Date";
}

/** Returns the names that the file itself declares: variables, parameters, functions, classes and imports. */
function declaredNames(source: Source): Set<string> {
  const names = new Set<string>();
  walkTree(source.tree, (node) => {
    const isBinding =
      ts.isVariableDeclaration(node) ||
      ts.isParameter(node) ||
      ts.isBindingElement(node) ||
      ts.isFunctionDeclaration(node) ||
      ts.isClassDeclaration(node) ||
      ts.isImportSpecifier(node) ||
      ts.isNamespaceImport(node) ||
      ts.isImportClause(node);
    if (isBinding && node.name !== undefined && ts.isIdentifier(node.name)) names.add(node.name.text);
  });
  return names;
}

/**
 * Returns whether an identifier refers to a binding. False for a property name, as in `x.process` or `{ process: 1 }`.
 */
function isReference(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent) || ts.isBindingElement(parent)) {
    return !("name" in parent && parent.name === node) && !("propertyName" in parent && parent.propertyName === node);
  }
  if (ts.isQualifiedName(parent)) return parent.left === node;
  const isMemberName =
    ts.isPropertyAssignment(parent) ||
    ts.isPropertySignature(parent) ||
    ts.isPropertyDeclaration(parent) ||
    ts.isMethodDeclaration(parent) ||
    ts.isJsxAttribute(parent) ||
    ts.isMethodSignature(parent) ||
    ts.isGetAccessor(parent) ||
    ts.isSetAccessor(parent) ||
    ts.isImportSpecifier(parent) ||
    ts.isExportSpecifier(parent);
  return !(isMemberName && (parent.name === node || ("propertyName" in parent && parent.propertyName === node)));
}
