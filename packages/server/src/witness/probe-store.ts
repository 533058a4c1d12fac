/**
 * Tests whether a store enforces conditional writes. Some S3 servers ignore the conditions, and some check them before they take a lock,
 * so the probe also races several writes. It can prove a store unsafe, but not safe. It uses one object per member, and deletes nothing.
 */
import { equalBytes } from "../lib/bytes.ts";
import type { VersionedObject } from "../ports/index.ts";
import { objectName, WitnessError, type WitnessPlace } from "./witness-place.ts";

const [raceCount, racerCount] = [3, 4];

/** Rejects with the `WitnessError` `unsafe` if the store breaks a condition. Any other rejection is worth a retry. */
export async function probeStore(place: WitnessPlace): Promise<void> {
  const { store, random } = place;
  const name = objectName(place, "probe");
  const unsafe = (fault: string) =>
    new WitnessError("unsafe", `${store.url} does not enforce conditional writes, so it cannot be a witness: ${fault}`);
  const write = async (expected: string | undefined) => {
    const bytes = new TextEncoder().encode(`${random.uint64()}\n`);
    return { bytes, isAccepted: await store.swap(name, { expected, bytes }) };
  };
  const race = async (expected: string | undefined): Promise<VersionedObject> => {
    const writes = await Promise.all(Array.from({ length: racerCount }, () => write(expected)));
    const accepted = writes.filter(({ isAccepted }) => isAccepted);
    if (accepted.length > 1) throw unsafe(`it accepted ${accepted.length} of ${racerCount} conflicting writes`);
    const stored = await store.read(name);
    if (accepted[0] !== undefined && (stored === undefined || !equalBytes(stored.bytes, accepted[0].bytes)))
      throw unsafe("a read did not return the last accepted write");
    if (stored === undefined || stored.version === expected)
      throw new WitnessError("contended", `${store.url} rejected a conditional write whose condition was true`);
    return stored;
  };

  const first = (await store.read(name)) ?? (await race(undefined));
  let current = first;
  for (let round = 0; round < raceCount; round++) current = await race(current.version);
  if ((await write(undefined)).isAccepted) throw unsafe("it overwrote an object despite If-None-Match");
  if ((await write(first.version)).isAccepted) throw unsafe("it overwrote an object despite an outdated If-Match");
  if ((await store.read(name))?.version !== current.version) throw unsafe("it stored a write that it had rejected");
}
