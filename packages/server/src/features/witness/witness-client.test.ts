import assert from "node:assert/strict";
import { test } from "node:test";
import { type Disk, ObjectStoreError, readTextFile, replaceTextFile, type Swap } from "../../ports/index.ts";
import { FakeDisk, MemoryWitnessStore, SeededRandom, witnessStoreContract } from "../../ports/testing/index.ts";
import { WitnessClient } from "./witness-client.ts";
import { objectName, type WitnessPlace } from "./witness-place.ts";
import { WitnessRecord } from "./witness-record.ts";

const random = new SeededRandom(1);
const path = "/data/token";
const increment = (payload: Uint8Array) => Uint8Array.of(payload[0]! + 1);
const lost = new ObjectStoreError("unavailable", "lost");
const placeOf = (store: MemoryWitnessStore, memberId = 1n) => ({
  store,
  random,
  witnessId: 7n,
  clusterId: 9n,
  memberId,
});

/** Returns a disk with an empty data directory, or with a copy of the token file of `original`. */
async function newDisk(original?: Disk): Promise<Disk> {
  const disk = new FakeDisk({ random });
  await disk.mkdir("/data");
  const text = original && (await readTextFile(original, path));
  if (text !== undefined) await replaceTextFile(disk, { path, text });
  return disk;
}

async function setUp(store = new MemoryWitnessStore()) {
  const place = placeOf(store);
  const disk = await newDisk();
  await new WitnessRecord(place).create(Uint8Array.of(0));
  const start = (own = disk, where: WitnessPlace = place) => new WitnessClient(where, { disk: own, path });
  return { store, place, disk, start, client: start(), record: objectName(place, "record") };
}

/**
 * Makes the next swap of the object `name` throw. With `takesEffect` the swap is applied nevertheless.
 * Returns a function that delivers the swap late.
 */
function holdNextSwap(store: MemoryWitnessStore, { name, takesEffect }: { name: string; takesEffect: boolean }) {
  let held: (() => unknown) | undefined;
  store.intercept = async (operation, act) => {
    if (held !== undefined || operation.kind !== "swap" || operation.name !== name) return act();
    held = act;
    if (takesEffect) act();
    throw lost;
  };
  return () => held?.();
}

for (const one of witnessStoreContract) {
  test(`MemoryWitnessStore: ${one.name}`, () => {
    const objects = new Map<string, Uint8Array>();
    return one.run(async () => new MemoryWitnessStore(objects), assert);
  });
}

test("concurrent updates by two members are each applied once", async () => {
  const { store, client, start } = await setUp();
  const other = start(await newDisk(), placeOf(store, 2n));
  const results = await Promise.all([client, other, client, other].map((one) => one.update(increment)));
  assert.deepEqual(results.map(([count]) => count).sort(), [1, 2, 3, 4]);
});

test("if the response to a write is lost, update() reads the record back and does not repeat the write", async () => {
  const { store, client, record } = await setUp();
  holdNextSwap(store, { name: record, takesEffect: true });
  assert.deepEqual(await client.update(increment), Uint8Array.of(1));
  assert.deepEqual(await client.check(), Uint8Array.of(1));
});

test("update() fails if its write does not reach the store, and the delayed write cannot overwrite a later one", async () => {
  const { store, client, record } = await setUp();
  const deliver = holdNextSwap(store, { name: record, takesEffect: false });
  await assert.rejects(
    client.update(() => Uint8Array.of(50)),
    lost,
  );
  await client.update((payload) => payload);
  assert.equal(deliver(), false);
});

test("a record that is missing, damaged or foreign fails update() and check(), and is not replaced", async () => {
  const { store, place, client, record } = await setUp();
  await client.check();
  const good = store.objects.get(record)!;
  const foreign = async (ids: Partial<WitnessPlace>) => {
    const other = new MemoryWitnessStore();
    await new WitnessRecord({ ...place, ...ids, store: other }).create(Uint8Array.of(0));
    return [...other.objects.values()][0]!;
  };
  const records: (readonly [string, Uint8Array | undefined])[] = [
    ["missing", undefined],
    ["foreign", await foreign({ clusterId: 8n })],
    ["foreign", await foreign({ witnessId: 8n })],
    ...Array.from(good, (_, at) => ["damaged", good.slice(0, at)] as const),
    ...Array.from(good, (byte, at) => ["damaged", good.with(at, byte ^ 1)] as const),
  ];
  for (const [failure, bytes] of records) {
    if (bytes === undefined) store.objects.delete(record);
    else store.objects.set(record, bytes);
    await assert.rejects(
      client.update(() => assert.fail("the step ran")),
      { failure },
    );
    await assert.rejects(client.check(), { failure });
    assert.equal(store.objects.get(record), bytes);
  }
});

test("update() writes nothing to a store in which the witness record is missing", async () => {
  const { store, client } = await setUp();
  store.objects.clear();
  await assert.rejects(client.update(increment), { failure: "missing" });
  assert.equal(store.objects.size, 0);
});

type Fault = (store: MemoryWitnessStore, swap: Swap, name: string) => Promise<boolean>;
const overwrite: Fault = async (store, { bytes }, name) => Boolean(store.objects.set(name, bytes));
const honest: Fault = (store, swap, name) => new MemoryWitnessStore(store.objects).swap(name, swap);
const faults: Record<string, Fault> = {
  "ignores all conditions": overwrite,
  "ignores If-Match": (store, swap, name) => (swap.expected === undefined ? honest : overwrite)(store, swap, name),
  "ignores If-None-Match": (store, swap, name) => (swap.expected === undefined ? overwrite : honest)(store, swap, name),
  "checks the condition before it takes a lock": async (store, swap, name) =>
    (await store.read(name))?.version === swap.expected && (await overwrite(store, swap, name)),
  "stores the writes that it rejects": async (store, swap, name) =>
    (await honest(store, swap, name)) || !(await overwrite(store, swap, name)),
};
for (const [title, fault] of Object.entries(faults)) {
  test(`a witness store that ${title} is refused as unsafe until the member restarts`, async () => {
    const { store, client, start } = await setUp();
    store.swap = (name, swap) => fault(store, swap, name);
    await assert.rejects(client.update(increment), { failure: "unsafe" });
    store.swap = (name, swap) => honest(store, swap, name);
    await assert.rejects(client.update(increment), { failure: "unsafe" });
    assert.deepEqual(await start().update(increment), Uint8Array.of(1));
  });
}

test("an outdated copy of a data directory cannot use the witness, and does not disturb the original", async () => {
  const { store, client, disk, start } = await setUp();
  const beforeFirstUse = await newDisk(disk);
  await client.check();
  const copy = await newDisk(disk);
  await client.check();
  const objects = new Map(store.objects);
  for (const one of [beforeFirstUse, copy]) await assert.rejects(start(one).update(increment), { failure: "cloned" });
  assert.deepEqual(store.objects, objects);
  assert.deepEqual(await client.update(increment), Uint8Array.of(1));
});

test("once an up-to-date copy of a data directory has used the witness, the original member is refused as a clone", async () => {
  const { client, disk, start } = await setUp();
  await client.check();
  await start(await newDisk(disk)).check();
  await assert.rejects(client.update(increment), { failure: "cloned" });
});

test("a witness store that was restored from a backup is refused", async () => {
  const { store, client } = await setUp();
  await client.check();
  const backup = new Map(store.objects);
  await client.check();
  await client.check();
  for (const [name, bytes] of backup) store.objects.set(name, bytes);
  await assert.rejects(client.update(increment), { failure: "cloned" });
});

for (const arrival of ["at once", "after the restart", "after the next check"]) {
  test(`a member that crashes while it renews its token is not refused as a clone, if the write arrives ${arrival}`, async () => {
    const { store, place, client, start } = await setUp();
    await client.check();
    const deliver = holdNextSwap(store, { name: objectName(place, "token"), takesEffect: arrival === "at once" });
    await assert.rejects(client.check(), lost);
    const restarted = start();
    if (arrival === "after the restart") deliver();
    await restarted.check();
    deliver();
    assert.deepEqual(await restarted.update(increment), Uint8Array.of(1));
  });
}
