import assert from "node:assert/strict";
import { test } from "node:test";
import { type Ballast, growBallast } from "./small-disk.ts";

const mebibyte = 2 ** 20;
const wantedBytes = 64 * 1024;

/** A disk on which a server takes `takenBytes`, once, just before the ballast would leave at most `atFreeBytes`. */
function busyDisk({ takenBytes, atFreeBytes }: { takenBytes: number; atFreeBytes: number }): Ballast {
  let freeBytes = 400 * mebibyte;
  let isPending = true;

  return {
    freeBytes: () => freeBytes,
    append(bytes) {
      if (isPending && freeBytes - bytes <= atFreeBytes) {
        freeBytes -= takenBytes;
        isPending = false;
      }

      const fits = bytes <= freeBytes;
      freeBytes = Math.max(0, freeBytes - bytes);
      if (!fits) throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
    },
  };
}

test("filling a disk leaves the requested space, also if a server takes or frees space meanwhile", () => {
  for (const takenBytes of [0, mebibyte, -mebibyte]) {
    const disk = busyDisk({ takenBytes, atFreeBytes: 200 * mebibyte });
    growBallast(disk, wantedBytes);

    assert.equal(disk.freeBytes(), wantedBytes);
  }
});

test("filling a disk succeeds if a server takes the last free space first", () => {
  const disk = busyDisk({ takenBytes: 2 * wantedBytes, atFreeBytes: wantedBytes });
  growBallast(disk, wantedBytes);

  assert.equal(disk.freeBytes(), 0);
});

test("filling a disk reports every error but ENOSPC", () => {
  const append = () => {
    throw Object.assign(new Error("read-only file system"), { code: "EROFS" });
  };

  assert.throws(() => growBallast({ freeBytes: () => mebibyte, append }, 0), { code: "EROFS" });
});
