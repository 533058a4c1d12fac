/** The behaviour that every `WitnessStore` must have, as cases for a test runner. */

import type { ObjectStoreError } from "../index.ts";
import { type WitnessStore, witnessObjectBytesMax } from "../index.ts";
import type { ContractAssert } from "./backend-contract.ts";

const failureOf = (operation: Promise<unknown>) =>
  operation.then(
    () => "none",
    (error: ObjectStoreError) => error.failure,
  );

/**
 * One test case of the contract. Each call of `open` returns a new client of the same, initially empty store. The
 * runner closes them.
 */
export interface WitnessStoreCase {
  readonly name: string;
  run(open: () => Promise<WitnessStore>, assert: ContractAssert): Promise<void>;
}

const name = "witness/record";
const racerCount = 8;

/** The test cases that every `WitnessStore` implementation must pass. */
export const witnessStoreContract: readonly WitnessStoreCase[] = [
  {
    name: "a swap takes effect only on the expected version",
    async run(open, assert) {
      const store = await open();
      assert.deepEqual(await store.read(name), undefined);
      assert.deepEqual(await store.swap(name, { expected: undefined, bytes: Uint8Array.of(1) }), true);
      assert.deepEqual(await store.swap(name, { expected: undefined, bytes: Uint8Array.of(2) }), false);
      const first = await store.read(name);
      assert.deepEqual(first?.bytes, Uint8Array.of(1));
      assert.deepEqual(await store.swap(name, { expected: first?.version, bytes: Uint8Array.of(3) }), true);
      assert.deepEqual(await store.swap(name, { expected: first?.version, bytes: Uint8Array.of(4) }), false);
      assert.deepEqual((await (await open()).read(name))?.bytes, Uint8Array.of(3));
    },
  },
  {
    name: "of the clients that swap one version at once, exactly one wins",
    async run(open, assert) {
      const stores = await Promise.all(Array.from({ length: racerCount }, open));
      let expected: string | undefined;
      for (let round = 0; round < 10; round++) {
        const swaps = stores.map((store, at) => store.swap(name, { expected, bytes: Uint8Array.of(round, at) }));
        const winners = (await Promise.all(swaps)).flatMap((hasWon, at) => (hasWon ? [Uint8Array.of(round, at)] : []));
        const stored = await stores[0]!.read(name);
        assert.deepEqual(winners, [stored?.bytes]);
        expected = stored?.version;
      }
    },
  },
  {
    name: "an oversized object is damaged",
    async run(open, assert) {
      const store = await open();
      await store.swap(name, { expected: undefined, bytes: new Uint8Array(witnessObjectBytesMax + 1) });
      assert.equal(await failureOf(store.read(name)), "damaged");
    },
  },
  {
    name: "a closed store rejects",
    async run(open, assert) {
      const store = await open();
      store.close();
      assert.equal(await failureOf(store.read(name)), "unavailable");
    },
  },
];
