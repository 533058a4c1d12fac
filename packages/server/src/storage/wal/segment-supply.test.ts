import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { FakeDiskOptions } from "../../ports/testing/index.ts";
import { createSegmentFile, SegmentSupply } from "./segment-supply.ts";
import { walFakes } from "./testing/wal-fixture.ts";

const next = { sequence: 1, firstIndex: 2 };

function fixture(sizeBytes: number, options: Partial<FakeDiskOptions> = {}) {
  const fakes = walFakes(() => options);
  return { ...fakes, supply: new SegmentSupply(fakes, { dir: "member", sizeBytes }) };
}

test("a spare file has the requested number of zeros", async () => {
  const { file } = await fixture(512).supply.take();
  assert.equal(await file.sizeBytes(), 512);
});

test("the spare file alternates between two names, and an unused one is removed on close", async () => {
  const { disk, supply } = fixture(512);
  const first = await supply.take();
  await supply.publish(first, next);

  supply.prepare();
  supply.prepare();
  await setImmediate();
  assert.deepEqual([first.path, (await disk.readdir("member")).slice(1)], ["member/0.tmp", ["1.tmp", "placed"]]);
  await supply.close();
  assert.deepEqual(await disk.readdir("member"), ["0000000000000001-0000000000000002.wal", "placed"]);
});

test("a failed preparation leaves no file, and the next one starts over", async () => {
  for (const failing of ["create", "preallocate", "sync"]) {
    let faults = 1;
    const { disk, supply } = fixture(512, {
      fault: ({ kind }) => (kind === failing && faults-- > 0 ? "ENOSPC" : undefined),
    });
    await assert.rejects(supply.take(), { code: "ENOSPC" });

    assert.deepEqual(await disk.readdir("member"), ["placed"]);
    assert.equal((await supply.take()).path, "member/0.tmp");
  }
});

test("the directory's fsync is retried 200 times for lack of descriptors, and never after an I/O error", async () => {
  for (const [fault, expected] of [
    ["EMFILE", 200],
    ["EIO", 1],
  ] as const) {
    let tries = 0;
    const { supply, clock } = fixture(512, {
      fault: ({ kind }) => (kind === "syncdir" && ++tries > 0 ? fault : undefined),
    });
    const failed = assert.rejects(supply.publish(await supply.take(), next));
    for (let i = 0; i <= expected; i++) await setImmediate().then(() => clock.advance(50));

    await failed;
    assert.equal(tries, expected);
  }
});

test("a segment that another process has locked is not created again", async () => {
  const { disk } = fixture(512);
  await createSegmentFile(disk, "member/segment", 512);
  await assert.rejects(createSegmentFile(disk, "member/segment", 512), { code: "ELOCKED", message: /lock/ });
});

test("a failed preparation does not fail the close", async () => {
  const { supply } = fixture(512, { fault: ({ kind }) => (kind === "sync" ? "EIO" : undefined) });
  supply.prepare();
  await supply.close();
});
