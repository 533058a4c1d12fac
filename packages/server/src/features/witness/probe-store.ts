/**
 * Tests whether a store enforces conditional writes. Some S3 servers ignore the conditions, and some check them before
 * they take a lock, so the probe also races several writes. It can prove a store unsafe, but not safe. It deletes
 * nothing.
 *
 * A store may allow only one write per second to an object, so each race has an object of its own, and the races run
 * together.
 */
import { encodeText } from "@etcd-ts/proto";
import { equalBytes } from "../../lib/bytes.ts";
import type { VersionedObject } from "../../ports/index.ts";
import { objectName, WitnessError, type WitnessPlace } from "./witness-place.ts";

const racerCount = 4;

/** An object in the witness store on which this member runs the probe. */
interface Target {
  readonly place: WitnessPlace;
  readonly name: string;
}

/**
 * Tests the store's conditional writes, and rejects with the `WitnessError` `unsafe` if the store violates a write
 * condition. After any other rejection, the probe may be retried.
 */
export async function probeStore(place: WitnessPlace): Promise<void> {
  const name = objectName(place, "probe");

  // Wait for all probes even if one fails, because writes that are left running would disturb the next probe.
  const results = await Promise.allSettled([
    probeObject({ place, name }, "If-None-Match"),
    probeObject({ place, name: `${name}-2` }, "an outdated If-Match"),
    probeObject({ place, name: `${name}-3` }, "an outdated If-Match"),
  ]);

  const errors = results.flatMap((result) => (result.status === "rejected" ? [result.reason as Error] : []));
  const error = errors.find((one) => one instanceof WitnessError && one.failure === "unsafe") ?? errors[0];
  if (error !== undefined) throw error;
}

/**
 * Sends concurrent writes whose condition is true, then one write whose condition is false. Throws if the store
 * mishandles any.
 */
async function probeObject(target: Target, falseCondition: "If-None-Match" | "an outdated If-Match"): Promise<void> {
  const { store } = target.place;
  const first = (await store.read(target.name)) ?? (await race(target, undefined));
  const current = await race(target, first.version);

  const { isAccepted } = await write(target, falseCondition === "If-None-Match" ? undefined : first.version);
  if (isAccepted) throw unsafe(target, `it overwrote an object despite ${falseCondition}`);

  const stored = await store.read(target.name);
  if (stored?.version !== current.version) throw unsafe(target, "it stored a write that it had rejected");
}

/**
 * Sends concurrent writes with the same expected version, and returns the stored object afterwards. Throws if the store
 * accepts more than one of them or otherwise mishandles them.
 */
async function race(target: Target, expected: string | undefined): Promise<VersionedObject> {
  const { store } = target.place;
  const writes = await Promise.all(Array.from({ length: racerCount }, () => write(target, expected)));
  const accepted = writes.filter(({ isAccepted }) => isAccepted);
  if (accepted.length > 1) throw unsafe(target, `it accepted ${accepted.length} of ${racerCount} conflicting writes`);

  const stored = await store.read(target.name);
  if (accepted[0] !== undefined && (stored === undefined || !equalBytes(stored.bytes, accepted[0].bytes)))
    throw unsafe(target, "a read did not return the last accepted write");
  if (stored === undefined || stored.version === expected)
    throw new WitnessError("contended", `${store.url} rejected a conditional write whose condition was true`);
  return stored;
}

async function write({ place, name }: Target, expected: string | undefined) {
  const bytes = encodeText(`${place.random.uint64()}\n`);
  return { bytes, isAccepted: await place.store.swap(name, { expected, bytes }) };
}

function unsafe({ place: { store } }: Target, fault: string): WitnessError {
  return new WitnessError(
    "unsafe",
    `${store.url} does not enforce conditional writes, so it cannot be a witness: ${fault}`,
  );
}
