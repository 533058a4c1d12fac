import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { BoltCorruptionError } from "./bolt-corruption-error.ts";
import { BoltFile } from "./bolt-file.ts";
import { encodeFile } from "./encode-file.ts";
import { pageKinds, readNumber, writeNumber } from "./page-format.ts";
import { bytesOf, collect, listOf, readWhole, sourceOf } from "./testing/memory-file.ts";
import { recordedFile, recordedNames } from "./testing/recorded-file.ts";

/** Reads the whole file, and resolves to the corruption error, if any. */
async function faultOf(bytes: Uint8Array): Promise<BoltCorruptionError | undefined> {
  try {
    await readWhole(await BoltFile.open(sourceOf(bytes)));
    return undefined;
  } catch (error) {
    if (error instanceof BoltCorruptionError) return error;
    throw error;
  }
}

for (const name of recordedNames) {
  test(`a file truncated at a random point is rejected: ${name}`, async () => {
    const bytes = recordedFile(name);
    const { pageCount, pageSizeBytes } = await BoltFile.open(sourceOf(bytes));
    const size = pageCount * pageSizeBytes;
    await fc.assert(
      fc.asyncProperty(fc.nat(size - 1), async (cutAt) => {
        const fault = await faultOf(bytes.slice(0, cutAt));
        assert.match(String(fault), /end of the file/);
        assert.equal(fault!.offset, cutAt);
      }),
      { numRuns: 30 },
    );
  });

  test(`reading a file with random bytes changed either succeeds or throws BoltCorruptionError: ${name}`, async () => {
    const bytes = recordedFile(name);
    const change = fc.tuple(fc.nat(bytes.length - 1), fc.integer({ min: 1, max: 255 }));
    await fc.assert(
      fc.asyncProperty(fc.array(change, { minLength: 1, maxLength: 8 }), async (changes) => {
        const changed = bytes.slice();
        for (const [at, mask] of changes) changed[at]! ^= mask;
        await faultOf(changed);
      }),
      { numRuns: 60 },
    );
  });
}

test("a file in another format is rejected with the expected value, the actual value and the position", async () => {
  for (const bytes of [new Uint8Array(0), new Uint8Array(9000), bytesOf("SQLite format 3\0".repeat(900))]) {
    assert.ok((await faultOf(bytes)) instanceof BoltCorruptionError);
  }
  const fault = await faultOf(new Uint8Array(9000));
  assert.deepEqual(
    { ...fault },
    { name: "BoltCorruptionError", offset: 16, expected: "the magic number ed0cdaed", found: "0" },
  );
});

test("reading fails with BoltCorruptionError if a branch page points to itself or to the root of its bucket", async () => {
  const pageSizeBytes = 1024;
  const entries = Array.from({ length: 1500 }, (_, i) => ({
    key: bytesOf(`key-${`${i}`.padStart(5, "0")}`),
    value: new Uint8Array(100),
  }));
  const bytes = await collect(encodeFile([{ bucket: bytesOf("b"), entries }], { pageSizeBytes }));
  const view = new DataView(bytes.buffer);
  const ids = Array.from({ length: bytes.length / pageSizeBytes }, (_, id) => id);
  const branches = ids.filter((id) => id > 2 && view.getUint16(id * pageSizeBytes + 8, true) === pageKinds.branch);
  assert.ok(branches.length > 3);
  for (const branch of branches) {
    for (const target of [branch, branches.at(-1)!]) {
      const at = branch * pageSizeBytes + 24;
      const child = readNumber(view, at);
      writeNumber(view, at, target);
      const { root } = await BoltFile.open(sourceOf(bytes));
      await assert.rejects(listOf(root), BoltCorruptionError);
      writeNumber(view, at, child);
    }
  }
});
