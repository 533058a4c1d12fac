// Tests how the reader classifies each kind of damage to a segment.
import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordEncoder } from "./record-encoder.ts";
import { RecordReader } from "./record-reader.ts";
import { entryOf, walMetadata } from "./testing/wal-fixture.ts";

/** Returns a segment with its initial records, and an entry of the given size at `entryAt`. */
function segment({ crc = 0, sizeBytes = 20 } = {}) {
  const encoder = new RecordEncoder(crc);
  encoder.chainedCrc();
  encoder.metadata(walMetadata);
  const entryAt = encoder.length;
  encoder.entry({ ...entryOf(1), data: new Uint8Array(sizeBytes).fill(1) });
  return { bytes: encoder.bytes().slice(), entryAt, crc: encoder.crc };
}

function read(
  bytes: Uint8Array,
  { isLast = true, reader = new RecordReader(() => {}), sizeBytes = bytes.length } = {},
) {
  const readAt = async (into: Uint8Array, position: number) => {
    const part = bytes.subarray(position, position + into.length);
    into.set(part);
    return part.length;
  };
  return reader.readSegment({ path: "segment", sizeBytes: async () => sizeBytes, read: readAt }, { isLast });
}

const { bytes, entryAt } = segment();
const padded = (tail: number[]) => Uint8Array.of(...bytes, ...tail);

test("a segment ends with its file or at zeros, also after a record that is larger than the read buffer", async () => {
  for (const whole of [bytes, padded(Array(8).fill(0))])
    assert.deepEqual(await read(whole), { offset: bytes.length, torn: false });

  const large = segment({ sizeBytes: 1_100_000 }).bytes;
  assert.deepEqual(await read(large), { offset: large.length, torn: false });
});

test("a record or a header that the file's end has cut is torn in the last segment, and corrupt in any other", async () => {
  for (const [length, expected, found] of [
    [entryAt + 7, "a whole frame header", "7 bytes"],
    [entryAt + 8, /^a record of \d+ bytes with its checksum$/, "8"],
    [bytes.length - 8, /^a record of/, `${bytes.length - 8 - entryAt}`],
  ] as const) {
    assert.deepEqual(await read(bytes.slice(0, length)), { offset: entryAt, torn: true });
    await assert.rejects(read(bytes.slice(0, length), { isLast: false }), {
      file: "segment",
      offset: entryAt,
      expected,
      found,
    });
  }
});

test("damage that no interrupted write can cause is corruption, even in the last segment", async () => {
  await assert.rejects(read(new Uint8Array(512)), {
    expected: "the records that every segment begins with",
    found: "none",
  });
  await assert.rejects(read(bytes.with(entryAt + 30, 9)), { found: /^checksum \d+, computed \d+$/ });
  await assert.rejects(read(bytes.with(entryAt + 8, 0xff)), { found: "not a record" });
  await assert.rejects(read(bytes.with(entryAt + 1, 1)), { expected: /^a record of \d+ bytes/ });
  await assert.rejects(read(bytes.with(entryAt + 3, 0x10)), {
    expected: "a record of at most 268435456 bytes",
    found: /^2684354\d\d$/,
  });
  await assert.rejects(read(padded([...Array(8).fill(0), 1])), {
    expected: "zeros to the end of the sector",
    found: "data behind a zero frame",
  });
  await assert.rejects(read(bytes.slice(0, 4), { sizeBytes: 99 }), {
    expected: "8 bytes",
    found: "4: the file became shorter",
  });
});

test("the first segment may begin with any checksum, and each later one with that of the segment before", async () => {
  const first = segment({ crc: 5 });
  const reader = new RecordReader(() => {});
  await read(first.bytes, { reader });

  await assert.rejects(read(first.bytes, { reader }), {
    expected: `checksum ${first.crc} of the segment before`,
    found: "5",
  });
  assert.equal((await read(segment({ crc: first.crc }).bytes, { reader })).torn, false);
});

test("a record that begins exactly at the end of the read buffer is read", async () => {
  const encoder = new RecordEncoder(0);
  encoder.chainedCrc();
  encoder.metadata(new Uint8Array(2 ** 20 - encoder.length - 21).fill(1));
  assert.equal(encoder.length, 2 ** 20);

  encoder.entry(entryOf(1));
  assert.deepEqual(await read(encoder.bytes()), { offset: encoder.length, torn: false });
});

test("a record that no reader would accept is never encoded", () => {
  const tooLarge = new Uint8Array(256 * 2 ** 20 + 1);
  assert.throws(() => new RecordEncoder(0).metadata(tooLarge), /a record is larger than any reader accepts/);
});

test("the zeros that end a segment are checked up to the end of their sector, also across short reads", async () => {
  const readInPieces = (tail: number[]) => {
    const whole = padded(tail);
    const readAt = async (into: Uint8Array, position: number) => {
      const part = whole.subarray(position, position === 0 ? bytes.length + 8 : position + into.length);
      into.set(part);
      return part.length;
    };
    const file = { path: "segment", sizeBytes: async () => whole.length, read: readAt };
    return new RecordReader(() => {}).readSegment(file, { isLast: true });
  };
  const zeros = Array<number>(512 - bytes.length).fill(0);

  assert.deepEqual(await readInPieces([...zeros, 1]), { offset: bytes.length, torn: false });
  await assert.rejects(readInPieces(zeros.with(-1, 1)), { found: "data behind a zero frame" });
});

test("a damaged record that ends exactly with the file is corrupt, not torn", async () => {
  for (let sizeBytes = 20; sizeBytes < 28; sizeBytes++) {
    const whole = segment({ sizeBytes }).bytes;
    await assert.rejects(read(whole.with(entryAt + 30, 9)), { found: /^checksum/ });
  }
});

test("a segment must continue the checksum of one that has only its first record, or lacks that record", async () => {
  for (const add of ["chainedCrc", "metadata"] as const) {
    const encoder = new RecordEncoder(0);
    encoder[add](walMetadata);
    const reader = new RecordReader(() => {});
    await read(encoder.bytes(), { reader });

    await assert.rejects(read(segment({ crc: 5 }).bytes, { reader }), { found: "5" });
  }
});

test("a frame may announce a record of exactly 256 MiB", async () => {
  const largest = bytes.with(entryAt, 0).with(entryAt + 3, 0x10);
  await assert.rejects(read(largest), { expected: "a record of 268435456 bytes with its checksum" });
});
