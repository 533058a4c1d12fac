/**
 * Runs the TypeScript blocks of a documentation page as one program against a server.
 * The program must type-check, run without compilation, print the output that the page shows, and exit.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import ts from "typescript";
import { ServerProcess } from "../../harness/index.ts";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const printed = /console\.log\(.*\); \/\/ (.*)$/gm;

for (const path of ["docs/client.md", "README.md"])
  test(`the examples of ${path} type-check, and print the output shown in their comments`, () => runExamples(path));

async function runExamples(path: string): Promise<void> {
  const page = readFileSync(join(root, path), "utf8");
  const [first = "", ...others] = [...page.matchAll(/```ts\n(.*?)```/gs)].map((match) => match[1] ?? "");
  const server = await ServerProcess.start({ binary: join(root, "bin/etcd") });
  // Create the folder inside the workspace, so that imports of the workspace's packages resolve.
  const folder = mkdtempSync(join(root, "test/dist/client-page-"));
  try {
    const opening = first.replace('"etcd-ts"', '"@etcd-ts/client"').replace("http://127.0.0.1:2379", server.endpoint);
    const source = join(folder, "page.mts");
    for (const file of [source, join(folder, "page.mjs")]) writeFileSync(file, [opening, ...others].join("\n"));
    const program = ts.createProgram([source], {
      strict: true,
      target: ts.ScriptTarget.ES2022,
      module: ts.ModuleKind.NodeNext,
      moduleResolution: ts.ModuleResolutionKind.NodeNext,
      skipLibCheck: true,
      types: ["node"],
    });
    const problems = ts
      .getPreEmitDiagnostics(program)
      .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n"));
    assert.deepEqual(problems, []);
    const { stdout, stderr, status } = spawnSync(process.execPath, [join(folder, "page.mjs")], {
      encoding: "utf8",
      timeout: 30_000,
    });
    const wanted = [first, ...others].flatMap((block) => [...block.matchAll(printed)].map((match) => match[1]));
    assert.deepEqual(stdout.trim().split("\n"), wanted, stderr);
    assert.equal(status, 0);
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true });
  }
}
