// Tests the checks that a member makes every second, with a backend and a disk of given sizes.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberOptions } from "../member-options.ts";
import { BareHost } from "../testing/index.ts";

const mebibyte = 1024 * 1024;

/** Runs a member for some seconds. Its store has 50 MiB, of which one is in use. */
async function memberAfter(seconds: number, options: Partial<MemberOptions>, { freeBytes = 1e9, openViews = 0 } = {}) {
  const host = new BareHost();
  const member = await host.start(options);
  const seen = { defragCount: 0 };
  const defragment = async () => void seen.defragCount++;
  const backend = { sizeBytes: 50 * mebibyte, sizeInUseBytes: mebibyte, openViews, defragment };
  for (const [key, value] of Object.entries(backend)) Object.defineProperty(member.state.backend, key, { value });
  Object.assign(host.disk, { freeBytes: async () => freeBytes });

  for (let i = 0; i < 2 * seconds; i++) await host.pass(500);
  return { member, ...seen };
}

test("a store that is mostly free is defragmented, unless that is off, a snapshot is being read or the disk is full", async () => {
  for (const [autoDefrag, state, expected] of [
    [true, {}, [1, undefined]],
    [false, {}, [0, undefined]],
    [true, { openViews: 1 }, [0, "snapshot"]],
    [true, { freeBytes: 0 }, [0, "disk"]],
  ] as const) {
    const { member, defragCount } = await memberAfter(8, { autoDefrag }, state);
    assert.deepEqual([defragCount, member.space.state.defragObstacle], expected);
  }
});

test("free pages count against the quota if the file is over half of it, and the disk has less than 128 MiB left", async () => {
  for (const [quotaMebibytes, freeMebibytes, expected] of [
    [99, 127, true],
    [100, 127, false],
    [99, 128, false],
  ] as const) {
    const options = { quotaBackendBytes: quotaMebibytes * mebibyte };
    const { member } = await memberAfter(2, options, { freeBytes: freeMebibytes * mebibyte });
    assert.equal(member.local.backendQuota.usage.countsFreePages, expected);
  }
});
