import assert from "node:assert/strict";
import { test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { backendContract } from "../../ports/testing/index.ts";
import { RamBackend } from "./ram-backend.ts";

async function open() {
  const backend = new RamBackend();
  return {
    backend,
    async reopen() {
      await backend.close();
      return new RamBackend(backend.durable);
    },
  };
}

for (const { name, run } of backendContract) test(`RamBackend ${name}`, () => run(open, assert));

test("two RamBackends that begin with the same content do not see each other's writes", async () => {
  const key = Uint8Array.of(1);
  const first = new RamBackend();
  first.put(buckets.key, key, Uint8Array.of(1));
  await first.commit();
  const second = new RamBackend(first.durable);
  const third = new RamBackend(first.durable);
  second.put(buckets.key, key, Uint8Array.of(2));
  third.delete(buckets.key, key);
  await Promise.all([second.commit(), third.commit()]);
  assert.deepEqual(
    [first, second, third].map((backend) => backend.get(buckets.key, key)?.[0]),
    [1, 2, undefined],
  );
});
