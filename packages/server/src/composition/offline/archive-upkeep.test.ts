import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryObjectStore, ScriptedArchive, scriptedMs } from "../../features/backup/testing/index.ts";
import { pruneArchive } from "./archive-upkeep.ts";
import type { OfflinePorts } from "./offline-ports.ts";

/** Runs `prune` for every age, and returns the deleted timelines and the warnings. */
async function prune({ store }: ScriptedArchive) {
  const deleted: string[] = [];
  const warnings: string[] = [];
  const ports = {
    clock: { wallMs: () => scriptedMs(1_000) },
    openArchive: async () => new MemoryObjectStore(store.objects),
  } as unknown as OfflinePorts;

  const source = { url: store.url, ports, warn: (message: string) => void warnings.push(message) };
  await pruneArchive(source, { ageMs: 0, isDryRun: false, onPruned: ({ timeline }) => void deleted.push(timeline) });
  return { deleted, warnings };
}

test("prune deletes a drill, but keeps a timeline with later writes until set-default has decided", async () => {
  const archive = new ScriptedArchive();
  const retired = await archive.begin({ at: 0 });
  const drill = await archive.begin({ at: 5, parent: retired, beside: retired });
  await archive.write(drill, 6);
  const moved = await archive.begin({ at: 10, parent: retired, beside: retired });
  await archive.write(moved, 20);
  const restored = await archive.begin({ at: 30, parent: retired });
  await archive.write(restored, 40);

  const first = await prune(archive);
  assert.deepEqual(first.deleted, [retired.path, drill.path]);
  assert.match(
    first.warnings.join(),
    new RegExp(`^timeline ${moved.path} has writes .* --timeline ${restored.path}"$`),
  );
  assert.deepEqual(await prune(archive), { ...first, deleted: [] });

  await archive.choose(restored);
  assert.deepEqual(await prune(archive), { deleted: [moved.path], warnings: [] });
});
