import assert from "node:assert/strict";
import { test } from "node:test";
import { shortageOf } from "../../lib/shortage.ts";
import { requireRoom } from "./require-room.ts";

const mebibyte = 1024 * 1024;

/**
 * Receives 100 MiB on a disk with the given free space. Returns the remaining space, and the error if there was one.
 */
async function receive(freeMebibytes: number): Promise<{ left: number; error?: unknown }> {
  let left = freeMebibytes;
  const chunk = new Uint8Array(mebibyte);
  async function* content() {
    for (let count = 0; count < 100; count++) yield chunk;
  }
  try {
    for await (const _ of requireRoom(content(), { disk: { freeBytes: async () => left * mebibyte }, dir: "snap" }))
      left--;
    return { left };
  } catch (error) {
    return { left, error };
  }
}

test("requireRoom() stops receiving a snapshot before the disk is full, if the disk has no room to also install the snapshot", async () => {
  assert.deepEqual(await receive(260), { left: 160 });
  for (const free of [30, 90, 140, 250]) {
    const { left, error } = await receive(free);
    assert.equal(shortageOf(error), "no space left on device", `with ${free} MiB`);
    assert.ok(left >= 28, `${left} of ${free} MiB are left`);
  }
});
