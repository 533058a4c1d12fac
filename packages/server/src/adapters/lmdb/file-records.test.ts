import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { SeededRandom } from "../../ports/testing/index.ts";
import { FileRecords } from "./file-records.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { alwaysLarge, changeAtRandom } from "./testing/store-fixture.ts";

const keys = Array.from({ length: 60 }, (_, n) => Uint8Array.of(1, n));

async function filledStore(context: TestContext, random: SeededRandom): Promise<LmdbBackend> {
  const path = mkdtempSync(join(tmpdir(), "lmdb-records-"));
  const backend = LmdbBackend.open(path, undefined, alwaysLarge);
  context.after(() => backend.close().then(() => rmSync(path, { recursive: true })));
  for (let i = 0; i < 5; i++) changeAtRandom(backend, random);
  await backend.commit();
  return backend;
}

const readAll = (records: FileRecords) => keys.map((key) => records.read(key)?.slice());
const contentOf = (backend: LmdbBackend) => keys.map((key) => backend.get(buckets.key, key)?.slice());

test("FileRecords reads the same records as LMDB, and is unaffected by later commits and a defragmentation", async (context) => {
  for (const seed of [1, 2, 3]) {
    const random = new SeededRandom(seed);
    const backend = await filledStore(context, random);
    const shared = backend.sharing.open();
    changeAtRandom(backend, random);
    await backend.commit();
    const records = new FileRecords(shared.file);
    const expected = contentOf(backend);
    records.read(keys[0]!);
    for (let round = 0; round < 10; round++) {
      changeAtRandom(backend, random);
      await backend.commit();
    }
    await backend.defragment();
    assert.ok(existsSync(shared.file), "a shared file outlives its generation");
    assert.deepEqual(readAll(records), expected);
    records.close();
    shared.close();
  }
});

test("FileRecords.read() returns undefined, and never a wrong record, if the file is corrupt or missing", async (context) => {
  const random = new SeededRandom(4);
  const backend = await filledStore(context, random);
  const shared = backend.sharing.open();
  const expected = contentOf(backend);
  const intact = readFileSync(shared.file);
  const copy = `${shared.file}.copy`;
  shared.close();
  assert.equal(new FileRecords(copy).read(keys[0]!), undefined);
  let lost = 0;
  for (let round = 0; round < 100; round++) {
    const damaged = Buffer.from(intact);
    // Half of the corrupted bytes are in page headers.
    for (let i = 0; i < 8; i++)
      damaged[4096 * random.below(intact.length / 4096) + random.below(i % 2 ? 4096 : 64)]! ^= 1 << random.below(8);
    writeFileSync(copy, damaged);
    const records = new FileRecords(copy);
    for (const [i, record] of readAll(records).entries()) {
      if (record !== undefined) assert.deepEqual(record, expected[i]);
      else if (expected[i] !== undefined) lost++;
    }
    records.close();
  }
  assert.ok(lost > 0);
});
