/** Checks that the package and its workspace packages still export what a release exported. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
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

/** Lists the exports of a built tree, without the `testing` entry points, which only its own tests import. */
export async function exportsOf(root: string): Promise<Surface> {
  const workspaces = readdirSync(join(root, "packages")).map((name) => join(root, "packages", name));
  const names: string[] = [];

  for (const folder of [root, ...workspaces]) {
    const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const entries = manifest.exports ?? (folder === root ? firstReleaseEntries : {});

    for (const [subpath, target] of Object.entries<Message>(entries)) {
      if (subpath === "./testing") continue;
      const entry = manifest.name + subpath.slice(1);
      names.push(entry);
      if (typeof target === "string") continue;
      // Skip an entry point whose file is missing. The proxy package of etcd-ts 0.2.0 has such an entry point.
      if (!existsSync(join(folder, target.default))) continue;

      // The server's classes are not a public API (ADR 0025), so their members may change.
      const hasMembers = folder === root && !subpath.startsWith("./internal/");
      const values = await valuesIn(join(folder, target.default), hasMembers);
      const declarations = target.types?.default ?? target.types;
      const types = declarations === undefined ? [] : declaredIn(join(folder, declarations));
      names.push(...values.map((name) => `${entry} ${name}`), ...types.map((name) => `${entry} type ${name}`));
    }
  }
  return names;
}

/**
 * The package entry points to assume for the first release. It had no `exports` field, and offered these libraries only
 * as workspace packages.
 */
const firstReleaseEntries = Object.fromEntries(
  ["raft", "wire", "proto"].map((name) => [`./${name}`, { default: `packages/${name}/dist/index.js` }]),
);

async function valuesIn(path: string, hasMembers: boolean): Promise<string[]> {
  const module = await import(pathToFileURL(path).href);

  return Object.entries<Message>(module).flatMap(([name, value]) => {
    const owners = hasMembers && typeof value === "function" ? [value, value.prototype ?? {}] : [];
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
