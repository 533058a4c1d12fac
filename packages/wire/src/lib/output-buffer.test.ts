import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { BufferPool } from "./buffer-pool.ts";
import { OutputBuffer } from "./output-buffer.ts";

test("the bytes of an OutputBuffer view stay intact between release() and reclaim(), whatever any connection writes", () => {
  const step = fc.record({
    connection: fc.nat(2),
    sizes: fc.array(fc.oneof(fc.nat(5000), fc.nat(200_000)), { maxLength: 3 }),
    outcome: fc.constantFrom("written", "pending", "drained"),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const connections = [0, 1, 2].map(() => ({ out: new OutputBuffer(4096), pending: [] as [Uint8Array, Buffer][] }));
      for (const [i, { connection, sizes, outcome }] of steps.entries()) {
        const { out, pending } = connections[connection]!;
        for (const size of sizes) {
          const at = out.reserve(size);
          out.bytes.fill(i + 1, at, at + size);
        }
        pending.push([out.view(), Buffer.alloc(out.length, i + 1)]);
        for (const [view, expected] of connections.flatMap((each) => each.pending)) assert.ok(expected.equals(view));
        if (outcome === "written") {
          pending.pop();
          out.reuse();
        } else out.release();
        if (outcome !== "drained") continue;
        pending.length = 0;
        out.reclaim();
      }
    }),
    { numRuns: 30 },
  );
});

test("BufferPool reuses arrays by size class, and retains no more than its byte limit per class", () => {
  const pool = new BufferPool(8192);
  const taken = [pool.take(4000), pool.take(4096), pool.take(2049)];
  for (const bytes of taken) pool.give(bytes);
  assert.equal(pool.take(4097).length, 8192);
  const again = [pool.take(4096), pool.take(4096), pool.take(4096)];
  assert.deepEqual(
    again.map((bytes) => taken.includes(bytes)),
    [true, true, false],
  );
});
