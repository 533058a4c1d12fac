/**
 * Chooses a lease ID for a LeaseGrant request that specifies none. The member that receives the request chooses the ID
 * before it proposes the grant, so that every member applies the same ID.
 */
import type { Random } from "../../ports/index.ts";

/** Exclusive lower bound of generated lease IDs, so that they cannot collide with the small ones that users choose. */
const chosenAbove = 2n ** 32n;
const positiveMask = 2n ** 63n - 1n;

/** Returns a positive id above 2^32 that is not `taken`. */
export function chooseLeaseId(random: Random, taken: (id: bigint) => boolean): bigint {
  for (;;) {
    const id = random.uint64() & positiveMask;
    if (id > chosenAbove && !taken(id)) return id;
  }
}
