/**
 * Tests corrupt LMDB data files. Each store must either throw StoreCorruptionError, or hold exactly one of its last two
 * commits and accept further writes. A crash inside LMDB kills this process, which fails this test file.
 * The environment variable DAMAGE_ROUNDS multiplies the number of random cases.
 */
import assert from "node:assert/strict";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { buckets, StoreCorruptionError } from "../../ports/index.ts";
import { SeededRandom } from "../../ports/testing/index.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { alwaysLarge, changeAtRandom, contentOf } from "./testing/store-fixture.ts";

const rounds = Number(process.env["DAMAGE_ROUNDS"] ?? 1);
const pageBytes = 4096;
const root = mkdtempSync(join(tmpdir(), "lmdb-damage-"));
after(() => rmSync(root, { recursive: true, force: true }));
const fileIn = (path: string) => join(path, "format2.1", "data.mdb");

/** The data file and the store's content after the second-to-last commit. `last` holds the same for the last commit. */
let previous: { file: Buffer; content: string };
let last: typeof previous;

before(async () => {
  const path = join(root, "intact");
  const backend = LmdbBackend.open(path, undefined, alwaysLarge);
  const random = new SeededRandom(1);
  for (let commit = 0; commit < 6; commit++) {
    changeAtRandom(backend, random);
    await backend.commit();
    [previous, last] = [last, { file: readFileSync(fileIn(path)), content: contentOf(backend) }];
  }
  await backend.close();
});

let opened = 0;

type Outcome = "reported" | "last" | "previous";

async function outcomeOf(file: Uint8Array, what: string): Promise<Outcome> {
  const path = join(root, "damaged");
  rmSync(path, { recursive: true, force: true });
  mkdirSync(join(path, "format2.1"), { recursive: true });
  writeFileSync(fileIn(path), file);
  let backend: LmdbBackend | undefined;
  let content: string;
  try {
    // Every second store is opened with `alwaysLarge`, which defers the check of overflow pages until after it is
    // opened and read.
    backend = LmdbBackend.open(path, undefined, opened++ % 2 === 0 ? alwaysLarge : undefined);
    content = contentOf(backend);
    backend.delete(buckets.key, Uint8Array.of(1));
    await backend.commit();
  } catch (error) {
    await backend?.close();
    assert.ok(error instanceof StoreCorruptionError, `${what}: ${String(error)}`);
    assert.ok(error.message.startsWith(path), error.message);
    return "reported";
  }
  assert.ok(content === last.content || content === previous.content, `${what}: wrong content was served`);
  changeAtRandom(backend, new SeededRandom(2));
  const expected = contentOf(backend);
  await backend.commit();
  await backend.close();
  const reopened = LmdbBackend.open(path);
  assert.equal(contentOf(reopened), expected, `${what}: a later commit went wrong`);
  await reopened.close();
  return content === last.content ? "last" : "previous";
}

function flipped(at: number, bit: number): Promise<Outcome> {
  const file = Buffer.from(last.file);
  file[at]! ^= 1 << bit;
  return outcomeOf(file, `bit ${bit} of byte ${at}`);
}

test("a store with a flipped bit in a meta page either reports corruption, or serves one of its last two commits intact", async () => {
  const random = new SeededRandom(3);
  const outcomes = new Set<Outcome>();
  for (let round = 0; round < rounds; round++) {
    for (let at = 16; at < 168; at += rounds > 1 ? 1 : 2) {
      for (const page of [0, 1]) outcomes.add(await flipped(page * pageBytes + at, random.below(8)));
    }
  }
  assert.deepEqual([...outcomes].sort(), ["last", "previous", "reported"]);
});

test("a store with a flipped bit in a page header, a node or a value either reports corruption, or serves its last commit intact", async () => {
  const random = new SeededRandom(4);
  let reported = 0;
  for (let count = 0; count < 200 * rounds; count++) {
    const page = 2 + random.below(last.file.length / pageBytes - 2);
    const offset = [random.below(48), pageBytes - 1 - random.below(120), random.below(pageBytes)][count % 3]!;
    const outcome = await flipped(page * pageBytes + offset, random.below(8));
    assert.notEqual(outcome, "previous");
    if (outcome === "reported") reported++;
  }
  assert.ok(reported > 40, `only ${reported} flips hit something in use`);
});

test("a truncated data file throws StoreCorruptionError, unless only unneeded pages are missing", async () => {
  for (const size of [0, 100, pageBytes, 2 * pageBytes, 3 * pageBytes + 1, last.file.length / 2]) {
    assert.equal(await outcomeOf(last.file.subarray(0, size), `${size} bytes`), "reported");
  }
  for (let pages = 1; pages < 8; pages++)
    await outcomeOf(last.file.subarray(0, -pages * pageBytes), `${pages} pages short`);
});

/**
 * Returns the data file after the last commit, with the pages that `isLost` selects reverted to their content before
 * that commit.
 */
function withLostPages(isLost: (page: number) => boolean): Buffer {
  const file = Buffer.from(last.file);
  for (let at = 0; at < file.length; at += pageBytes) {
    if (!isLost(at / pageBytes)) continue;
    file.fill(0, at, at + pageBytes);
    if (at < previous.file.length) previous.file.copy(file, at, at, at + pageBytes);
  }
  return file;
}

test("a power cut before the meta page is written leaves the previous commit, whichever pages reached the disk", async () => {
  const random = new SeededRandom(5);
  for (let count = 0; count < 10 * rounds; count++) {
    const file = withLostPages((page) => page < 2 || random.below(2) === 0);
    assert.equal(await outcomeOf(file, `cut ${count}`), "previous");
  }
});

test("a page write that the disk lost after fsync is reported as corruption or is harmless, and never returns stale records", async () => {
  const outcomes: Outcome[] = [];
  for (let page = 2; page < last.file.length / pageBytes; page++) {
    const file = withLostPages((one) => one === page);
    if (!file.equals(last.file)) outcomes.push(await outcomeOf(file, `page ${page}`));
  }
  assert.ok(outcomes.includes("reported") && !outcomes.includes("previous"));
});

test("a stale record with a valid checksum is detected because its bucket no longer matches the manifest", async () => {
  const path = join(root, "stale");
  const backend = LmdbBackend.open(path);
  const files: Buffer[] = [];
  for (const value of ["index-1", "index-2"]) {
    backend.put(buckets.meta, Uint8Array.of(1), Buffer.from(value));
    await backend.commit();
    files.push(readFileSync(fileIn(path)));
  }
  await backend.close();
  const [old, file] = files as [Buffer, Buffer];
  const headerBytes = 5;
  old.copy(
    file,
    file.indexOf("index-2") - headerBytes,
    old.indexOf("index-1") - headerBytes,
    old.indexOf("index-1") + 7,
  );
  writeFileSync(fileIn(path), file);
  assert.throws(() => LmdbBackend.open(path), /the checksums of bucket "meta" do not match the manifest/);
});

for (const valueBytes of [100, 3000, 4200, 100_000]) {
  test(`damage to a value of ${valueBytes} bytes in an open store is reported by get, peek, slice and scan, and stops commits`, async () => {
    const key = Uint8Array.of(1);
    const all = { start: key, limit: 10 };
    const reads: ((backend: LmdbBackend) => unknown)[] = [
      (backend) => backend.get(buckets.key, key),
      (backend) => backend.peek(buckets.key, key),
      (backend) => backend.slice(buckets.key, all),
      (backend) => backend.scan(buckets.key, () => {}),
      (backend) => backend.view().get(buckets.key, key),
      (backend) => backend.view().slice(buckets.key, all),
    ];
    for (const [at, read] of reads.entries()) {
      const path = join(root, `open-${valueBytes}-${at}`, "member", "store");
      const backend = LmdbBackend.open(path);
      backend.put(buckets.key, key, Buffer.from("balance=100".padEnd(valueBytes)));
      await backend.commit();
      const heard: Error[] = [];
      backend.onCorruption((error) => heard.push(error));
      const descriptor = openSync(fileIn(path), "r+");
      writeSync(descriptor, "balance=900", readFileSync(fileIn(path)).indexOf("balance=100"));
      closeSync(descriptor);
      assert.throws(() => read(backend), /data\.mdb is corrupt: checksum mismatch.*etcdutl rebuild --data-dir \S+\d"/);
      assert.equal(heard.length, 1);
      assert.match(heard[0]!.message, /A single member can rebuild from its WAL/);
      await assert.rejects(backend.commit(), StoreCorruptionError);
      await backend.close();
    }
  });
}
