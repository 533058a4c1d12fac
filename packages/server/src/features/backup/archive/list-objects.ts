/** Iterates over the objects in a folder of an object store, however many pages the listing has. */
import { required } from "../../../lib/assert.ts";
import type { ObjectInfo, ObjectStore } from "../../../ports/index.ts";

const limit = 1000;

/** Yields the objects below `folder` in name order, requesting one page at a time. */
export async function* listObjects(
  store: ObjectStore,
  folder: string,
  startAfter?: string,
): AsyncGenerator<ObjectInfo> {
  for (let after = startAfter; ; ) {
    const page = await store.list(folder, { startAfter: after, limit });
    yield* page;
    if (page.length < limit) return;
    after = required(page.at(-1), "a full page has objects").name;
  }
}

/** Deletes the objects that `listObjects` yields, and returns their number. */
export async function deleteObjects(store: ObjectStore, folder: string, startAfter?: string): Promise<number> {
  let count = 0;
  for await (const { name } of listObjects(store, folder, startAfter)) {
    await store.delete(name);
    count++;
  }
  return count;
}
