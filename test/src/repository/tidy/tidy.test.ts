import assert from "node:assert/strict";
import { test } from "node:test";
import { codeColumnsRule } from "./columns-rules.ts";
import { columnsRule, contractRule, deadCodeRule, openingRule, reminderRule } from "./comment-rules.ts";
import { defaultExportRule, documentationFindings } from "./export-rules.ts";
import { globalRule } from "./global-rules.ts";
import { circleFindings, importRule } from "./import-rules.ts";
import { constantNameRule, fileNameRule } from "./name-rules.ts";
import { fileSizeRule, functionSizeRule, literalSpreadRule, packedDeclarationRule } from "./size-rules.ts";
import { type Finding, formatFinding, type Rule } from "./source.ts";
import { switchedOffRule } from "./test-rules.ts";
import { textFindings } from "./text-rules.ts";
import { readSources, readText, trackedPaths } from "./workspace.ts";

const sources = readSources();

function expectNone(findings: readonly Finding[]): void {
  assert.equal(findings.map(formatFinding).join("\n"), "");
}

const rules: readonly { readonly promise: string; readonly rule: Rule }[] = [
  { promise: "code imports only lower layers, through index.ts or package names", rule: importRule },
  { promise: "in packages, only adapters and tests use the clock, randomness or the event loop", rule: globalRule },
  { promise: "no function exceeds its line limit", rule: functionSizeRule },
  { promise: "no file exceeds its line limit", rule: fileSizeRule },
  { promise: "no spread operator is applied to an object literal", rule: literalSpreadRule },
  { promise: "no declaration destructures an array literal", rule: packedDeclarationRule },
  { promise: "no comment extends beyond 120 columns", rule: columnsRule },
  { promise: "no comment is a to-do note", rule: reminderRule },
  { promise: "there is no commented-out code", rule: deadCodeRule },
  { promise: "files open with a comment", rule: openingRule },
  { promise: "doc comments have at least five words and do not begin with What or Who", rule: contractRule },
  { promise: "there are no default exports", rule: defaultExportRule },
  { promise: "file names are kebab-case, and not generic like utils or helpers", rule: fileNameRule },
  { promise: "constants are camelCase, unless they share their name with a type", rule: constantNameRule },
  { promise: "no test is marked with .only, .skip or .todo", rule: switchedOffRule },
];

test("the repository has sources to check", () => {
  assert.ok(sources.length > 20);
});

for (const { promise, rule } of rules) test(promise, () => expectNone(sources.flatMap(rule)));

test("no code extends beyond 120 columns, unless it cannot be split", () => {
  expectNone(sources.flatMap(codeColumnsRule));
});

test("at least 95 % of the exports of each workspace are documented", () => {
  expectNone(documentationFindings(sources));
});

test("there are no import cycles", () => expectNone(circleFindings(sources)));

test("no tracked file contains a machine-specific path or a private registry host", () => {
  expectNone(trackedPaths().flatMap((path) => textFindings(path, readText(path) ?? "")));
});

test("docs/architecture.md names only TypeScript files that exist", () => {
  const named = [...(readText("docs/architecture.md") ?? "").matchAll(/`([\w/.-]+\.ts)`/g)].map(([, path]) => path);
  assert.ok(named.length > 10);
  const tracked = trackedPaths();
  assert.deepEqual(
    named.filter((path) => !tracked.some((known) => `/${known}`.endsWith(`/${path}`))),
    [],
  );
});
