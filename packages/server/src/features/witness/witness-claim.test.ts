import assert from "node:assert/strict";
import { test } from "node:test";
import { ObjectStoreError } from "../../ports/index.ts";
import { FakeDisk, MemoryWitnessStore, SeededRandom } from "../../ports/testing/index.ts";
import type { OldWitness } from "../../state/membership/index.ts";
import { checkClaim, writeClaim } from "./witness-claim.ts";
import { WitnessFence } from "./witness-fence.ts";
import type { WitnessPlace } from "./witness-place.ts";
import { WitnessRecord } from "./witness-record.ts";

const old: OldWitness = { id: 7n, url: "memory://witness", owner: undefined, pending: undefined };
const rival: OldWitness = { ...old, owner: { survivorId: 2n, nonce: 2 } };
const accepting: OldWitness = {
  ...old,
  owner: { survivorId: 1n, nonce: 1 },
  pending: { mayBeDrill: false, acceptsLoss: true, voidFences: [] },
};

/** Returns a witness that `rival` has fenced. */
async function fencedWitness() {
  const store = new MemoryWitnessStore();
  const place = { store, random: new SeededRandom(1), witnessId: old.id, clusterId: 9n, memberId: 1n };
  await new WitnessRecord(place).create(new Uint8Array(0));
  await claim(place, rival);
  return { store, place };
}

/** Writes a cluster's claim, as after an operator's decision. */
async function claim(place: WitnessPlace, witness: OldWitness): Promise<void> {
  assert.ok(await writeClaim(place, witness, await checkClaim(place, witness)));
}

/** Returns a client that keeps reading the objects whose name has `part` as they are now. */
function cachingClient(place: WitnessPlace & { store: MemoryWitnessStore }, part: string): WitnessPlace {
  const cache = new MemoryWitnessStore(new Map(place.store.objects));
  const store = new MemoryWitnessStore(place.store.objects);
  store.read = (name) => (name.includes(part) ? cache : place.store).read(name);
  return { ...place, store };
}

test("an accepted loss does not replace a second fence after the response to the first replacement was lost", async () => {
  const { store, place } = await fencedWitness();
  const disk = new FakeDisk({ random: place.random });
  await disk.mkdir("/member");
  const recovery = new WitnessFence(place, { disk, memberDir: "/member", epoch: 1 });
  const evidence = await recovery.consult();

  const { intercept } = store;
  let isCut = false;
  store.intercept = async ({ kind, name }, act) => {
    const result = isCut ? undefined : act();
    isCut ||= kind === "swap" && name.endsWith("/record");
    if (isCut) throw new ObjectStoreError("unavailable", "lost");
    return result!;
  };
  await assert.rejects(recovery.fence(evidence, { nonce: 1, acceptsLoss: true }));
  store.intercept = intercept;
  assert.equal((await checkClaim(place, accepting)).kind, "held");

  await claim(place, rival);
  assert.equal((await checkClaim(place, accepting)).kind, "fenced");
});

test("an accepted loss does not replace a second fence if a cache hides that it was used", async () => {
  const { place } = await fencedWitness();
  const cached = cachingClient(place, "replaced");
  await claim(place, accepting);
  await claim(place, rival);

  assert.equal(await writeClaim(cached, accepting, await checkClaim(cached, accepting)), false);
  assert.equal((await checkClaim(place, rival)).kind, "held");
});

test("a member with a cached record does not undo the overruling of a later fence", async () => {
  const { place } = await fencedWitness();
  const cached = cachingClient(place, "record");
  await claim(place, rival);
  await claim(place, old);

  await assert.rejects(claim(cached, old), /a later fence/);
  assert.equal((await checkClaim(place, old)).kind, "held");
});
