import assert from "node:assert/strict";
import { test } from "node:test";
import { type BackendPair, buckets } from "../../ports/index.ts";
import { encodeRevisionKey } from "../../state/mvcc/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { requireRevision } from "./require-revision.ts";

const keyOf = (main: number) => encodeRevisionKey({ main, sub: 0, tombstone: false });
const write = (main: number): BackendPair => ({ bucket: buckets.key, key: keyOf(main), value: Uint8Array.of(1) });
const newBackend = () => new MemoryBackend({ disk: new MemoryDisk() });

async function* checkpointOf(...pairs: BackendPair[]): AsyncGenerator<BackendPair> {
  yield* pairs;
}

test("requireRevision() refuses a checkpoint below the required revision, and the store keeps its data", async () => {
  const backend = newBackend();
  await backend.replace(checkpointOf(write(4)));

  await assert.rejects(backend.replace(requireRevision(checkpointOf(write(2), write(3)), 4)), /ends at revision 3/);
  assert.notEqual(backend.get(buckets.key, keyOf(4)), undefined);
});

test("requireRevision() accepts a checkpoint at the required revision, even if the checkpoint is empty or compacted", async () => {
  const compaction = { bucket: buckets.meta, key: new TextEncoder().encode("finishedCompactRev"), value: keyOf(9) };

  await assert.doesNotReject(newBackend().replace(requireRevision(checkpointOf(), 1)));
  await assert.doesNotReject(newBackend().replace(requireRevision(checkpointOf(write(2), write(3)), 3)));
  await assert.doesNotReject(newBackend().replace(requireRevision(checkpointOf(write(2), compaction), 9)));
});
