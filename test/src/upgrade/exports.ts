/** Checks that the public entry points of the package still export what a release exported. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import ts from "typescript";
import type { Message } from "../harness/index.ts";
import { type Surface, surfaceCheck } from "./surface-check.ts";

/**
 * Throws if an entry point, an exported name or type, or a method of a published class is in the release but not in the
 * working tree.
 */
export const checkExports = surfaceCheck("names", exportsOf);

/** Lists the exports of a built tree, without those of `etcd-ts/internal/`. */
export async function exportsOf(root: string): Promise<Surface> {
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const names: string[] = [];

  for (const [subpath, target] of Object.entries<Message>(manifest.exports)) {
    if (subpath.startsWith("./internal/")) continue;
    const entry = manifest.name + subpath.slice(1);
    names.push(entry);
    if (typeof target === "string") continue;

    const values = await valuesIn(join(root, target.default));
    const types = declaredIn(join(root, target.types.default));
    names.push(...values.map((name) => `${entry} ${name}`), ...types.map((name) => `${entry} type ${name}`));
  }
  return names;
}

async function valuesIn(path: string): Promise<string[]> {
  const module = await import(pathToFileURL(path).href);

  return Object.entries<Message>(module).flatMap(([name, value]) => {
    const owners = typeof value === "function" ? [value, value.prototype ?? {}] : [];
    const members = owners.flatMap((owner) => Object.getOwnPropertyNames(owner));
    return [name, ...members.map((member) => `${name}.${member}`)];
  });
}

/**
 * Returns the names that a declaration file exports. It follows only `export *`, which is much faster than the type
 * checker.
 */
function declaredIn(path: string): string[] {
  const { statements } = ts.createSourceFile(path, readFileSync(path, "utf8"), ts.ScriptTarget.Latest, true);

  return statements.flatMap((statement) => {
    if (ts.isExportDeclaration(statement)) return listedIn(statement, dirname(path));

    const declarations = ts.isVariableStatement(statement)
      ? [...statement.declarationList.declarations]
      : [statement as ts.DeclarationStatement];
    const exported = declarations.filter((one) => ts.getCombinedModifierFlags(one) & ts.ModifierFlags.Export);
    return exported.map(({ name }) => name?.getText() ?? "default");
  });
}

function listedIn({ exportClause, moduleSpecifier }: ts.ExportDeclaration, folder: string): string[] {
  if (exportClause !== undefined) {
    const elements = ts.isNamedExports(exportClause) ? exportClause.elements : [exportClause];
    return elements.map(({ name }) => name.text);
  }

  const { text } = moduleSpecifier as ts.StringLiteral;
  assert.ok(text.startsWith("."), `cannot follow export * from "${text}" in ${folder}`);
  return declaredIn(join(folder, text.replace(/\.[jt]s$/, ".d.ts")));
}
