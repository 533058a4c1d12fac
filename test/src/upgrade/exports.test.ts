/** Tests that the export check detects each kind of removed export. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { exportsOf } from "./exports.ts";
import { expectKept, type Surface } from "./surface-check.ts";

const manifest = (name: string, exports: object) => JSON.stringify({ name, type: "module", exports });

const released = {
  "package.json": manifest("whole", { ".": { default: "./index.js" } }),
  "index.js": "export class Client { get() {} }",
  "packages/a/package.json": manifest("a", { "./node": { types: "./node.d.ts", default: "./node.js" } }),
  "packages/a/node.js": "export function tell() {}",
  "packages/a/node.d.ts": 'export * from "./types.ts"; export { type State } from "./state.ts";',
  "packages/a/types.d.ts": "export interface Options {}",
};

async function exportsWith(changes: Partial<typeof released>): Promise<Surface> {
  const root = mkdtempSync(join(tmpdir(), "etcd-exports-"));
  try {
    mkdirSync(join(root, "packages/a"), { recursive: true });
    for (const [path, text] of Object.entries({ ...released, ...changes })) writeFileSync(join(root, path), text);
    return await exportsOf(root);
  } finally {
    rmSync(root, { recursive: true });
  }
}

it("expectKept() accepts a renamed export if the old name remains as an alias", async () => {
  const now = await exportsWith({ "packages/a/node.js": "export function notify() {}; export const tell = notify;" });

  expectKept(await exportsWith({}), now);
});

for (const [gone, changes] of Object.entries({
  "a/node tell": { "packages/a/node.js": "export function notify() {}" },
  "a/node type Options": { "packages/a/types.d.ts": "interface Options {}; export {};" },
  "a/node type State": { "packages/a/node.d.ts": 'export * from "./types.ts";' },
  "a/node": { "packages/a/package.json": manifest("a", {}) },
  "whole Client.get": { "index.js": "export class Client {}" },
})) {
  it(`expectKept() reports the removed export "${gone}"`, async () => {
    const before = await exportsWith({});
    const now = await exportsWith(changes);

    assert.throws(() => expectKept(before, now), new RegExp(`^${gone}$`, "m"));
  });
}
