/** Iterates over the objects in a folder of an object store, however many pages the listing has. */
import { required } from "../../../lib/assert.ts";
import type { ObjectInfo, ObjectStore } from "../../../ports/index.ts";

const limit = 1000;

/** Yields the objects below `folder` in name order, requesting one page at a time. */
export async function* listObjects(
  store: ObjectStore,
  { folder, startAfter }: { readonly folder: string; readonly startAfter?: string },
): AsyncGenerator<ObjectInfo> {
  for (let after = startAfter; ; ) {
    const page = await store.list(folder, { startAfter: after, limit });
    yield* page;
    if (page.length < limit) return;
    after = required(page.at(-1), "a full page has objects").name;
  }
}
