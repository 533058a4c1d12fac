/** Contract tests that every object store must pass. Each case needs an empty store. */

import { type ObjectStore, ObjectStoreError } from "../index.ts";
import type { ContractAssert } from "./backend-contract.ts";

/** One named test case of the object store contract. */
export interface ObjectStoreCase {
  readonly name: string;
  run(store: ObjectStore, assert: ContractAssert): Promise<void>;
}

const failureOf = (operation: Promise<unknown>) =>
  operation.then(
    () => undefined,
    (error: unknown) => (error instanceof ObjectStoreError ? error.failure : error),
  );

const sortedNames = ["a/1-x", "a/1/2/x", "a/1/3", "a/10/x", "a/2", "b/1"];

async function fill(store: ObjectStore): Promise<void> {
  for (const name of sortedNames.toReversed()) await store.put(name, Uint8Array.of(1));
}

/** The test cases that every `ObjectStore` implementation must pass. */
export const objectStoreContract: readonly ObjectStoreCase[] = [
  {
    name: "returns what was put, and reports a missing object",
    async run(store, assert) {
      const bytes = Uint8Array.from({ length: 70_000 }, (_, at) => at * 7);
      await store.put("a/b/c", bytes);
      assert.deepEqual(new Uint8Array(await store.get("a/b/c")), bytes);
      assert.equal(await failureOf(store.get("a/b/d")), "missing");
    },
  },
  {
    name: "lists a folder in name order, in pages",
    async run(store, assert) {
      const names = async (startAfter: string | undefined, limit: number) =>
        (await store.list("a/", { startAfter, limit })).map(({ name }) => name);
      assert.deepEqual(await names(undefined, 10), []);
      await fill(store);
      assert.deepEqual(await names(undefined, 10), sortedNames.slice(0, 5));
      assert.deepEqual(await names("a/1-x", 2), ["a/1/2/x", "a/1/3"]);
      assert.deepEqual(await names("a/1/2/y", 10), ["a/1/3", "a/10/x", "a/2"]);
      assert.deepEqual(await names("a/2", 10), []);
    },
  },
  {
    name: "lists the folders in a folder",
    async run(store, assert) {
      assert.deepEqual(await store.folders(""), []);
      await fill(store);
      assert.deepEqual(await store.folders(""), ["a", "b"]);
      assert.deepEqual(await store.folders("a/"), ["1", "10"]);
    },
  },
  {
    name: "deletes an object, also twice, and its folder with the last one",
    async run(store, assert) {
      await fill(store);
      await store.delete("b/1");
      await store.delete("b/1");
      assert.equal(await failureOf(store.get("b/1")), "missing");
      assert.deepEqual(await store.folders(""), ["a"]);
    },
  },
  {
    name: "rejects operations after close",
    async run(store, assert) {
      store.close();
      assert.equal(await failureOf(store.put("a/b", Uint8Array.of(1))), "unavailable");
    },
  },
];
