/** Tests that the export check detects each kind of removed export. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { exportsOf } from "./exports.ts";
import { expectKept, type Surface } from "./surface-check.ts";

const manifest = (name: string, exports: object) => JSON.stringify({ name, type: "module", exports });

const internal = { "./internal/server": { default: "./node.js" } };
const node = { "./node": { types: { default: "./node.d.ts" }, default: "./node.js" } };
const released = {
  "package.json": manifest("a", { ...node, ...internal }),
  "node.js": "export function tell() {}; export class Client { get() {} }",
  "node.d.ts": 'export * from "./types.ts"; export { type State } from "./state.ts";',
  "types.d.ts": "export interface Options {}",
};

async function exportsWith(changes: Partial<typeof released>): Promise<Surface> {
  const root = mkdtempSync(join(tmpdir(), "etcd-exports-"));
  try {
    for (const [path, text] of Object.entries({ ...released, ...changes })) writeFileSync(join(root, path), text);
    return await exportsOf(root);
  } finally {
    rmSync(root, { recursive: true });
  }
}

it("expectKept() accepts the removal of an internal entry point", async () => {
  const now = await exportsWith({ "package.json": manifest("a", node) });

  expectKept(await exportsWith({}), now);
});

for (const [gone, changes] of Object.entries({
  "a/node tell": { "node.js": "export function notify() {}" },
  "a/node type Options": { "types.d.ts": "interface Options {}; export {};" },
  "a/node type State": { "node.d.ts": 'export * from "./types.ts";' },
  "a/node": { "package.json": manifest("a", {}) },
  "a/node Client.get": { "node.js": "export class Client {}" },
})) {
  it(`expectKept() reports the removed export "${gone}"`, async () => {
    const before = await exportsWith({});
    const now = await exportsWith(changes);

    assert.throws(() => expectKept(before, now), new RegExp(`^${gone}$`, "m"));
  });
}
