/**
 * Naming rules. File and folder names must be kebab-case, and never a catch-all name
 * ("utils", "helpers", "common"). Top-level constants must be `camelCase`.
 */
import ts from "typescript";
import { type Finding, findingAt, isGenerated, type Rule, type Source } from "./source.ts";

const kebabFolder = /^[a-z0-9]+(-[a-z0-9]+)*$/;
const kebabFile = /^[a-z0-9]+(-[a-z0-9]+)*(\.property\.test|\.test|\.gen)?\.(tsx?|mjs)$/;
const drawers = new Set(["util", "utils", "helper", "helpers", "common", "misc", "shared", "stuff"]);

/** Requires kebab-case for a file and its folders, and rejects catch-all names such as `utils`. */
export const fileNameRule: Rule = ({ path }) => {
  const parts = path.split("/");
  const file = parts.pop() ?? "";
  const findings: Finding[] = [];
  const report = (message: string): void => void findings.push({ rule: "names", path, line: 1, message });
  if (!kebabFile.test(file)) report(`file name ${file} is not kebab-case`);
  for (const folder of parts) if (!kebabFolder.test(folder)) report(`folder name ${folder} is not kebab-case`);
  for (const stem of [...parts, file.replace(/\..*$/, "")]) {
    if (drawers.has(stem)) report(`"${stem}" says nothing: name it after what it holds`);
  }
  return findings;
};

const camelCase = /^[a-z][a-zA-Z0-9]*$/;

/**
 * Requires `camelCase` for every top-level constant, except tables with a type of the same name: `Role` and
 * `Role.leader`.
 */
export const constantNameRule: Rule = (source) => {
  if (isGenerated(source.path)) return [];
  const types = new Set(source.tree.statements.filter(ts.isTypeAliasDeclaration).map(({ name }) => name.text));
  return constantsOf(source)
    .filter(({ text }) => !camelCase.test(text) && !types.has(text))
    .map((name) => {
      const message = `constant ${name.text} is not camelCase`;
      return findingAt(source, name.getStart(source.tree), { rule: "constants", message });
    });
};

function constantsOf({ tree }: Source): ts.Identifier[] {
  return tree.statements
    .filter(ts.isVariableStatement)
    .flatMap(({ declarationList }) => declarationList.declarations.map(({ name }) => name))
    .filter(ts.isIdentifier);
}
