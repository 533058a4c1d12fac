/**
 * Identifies a joining member in the member lists that its peers returned. A lagging peer may still list a former
 * member at the same URL. Taking that member's ID with an empty log could make it vote twice in a term. So the matching
 * member must never have been started, and all peers that list such a member must agree on its ID.
 */
import { findSelf, formatId, type OwnView, type Parsed, type ReadonlyMember } from "../../state/membership/index.ts";

/** The cluster ID and member list, as reported by one member. */
export interface RunningCluster {
  readonly clusterId: bigint;
  readonly members: readonly ReadonlyMember[];
}

/** The joining member's entry, and the cluster that lists it. */
export interface Place {
  readonly self: ReadonlyMember;
  readonly running: RunningCluster;
}

/** Finds the unstarted member entry that matches this member. `responses` must not be empty. */
export function findPlace(responses: readonly RunningCluster[], view: OwnView): Parsed<Place> {
  const places: Place[] = [];
  const refusals: string[] = [];
  for (const running of responses) {
    const self = findSelf(running.members, view);
    if (!self.ok) refusals.push(self.error);
    else if (isStarted(self.value)) refusals.push(`member ${formatId(self.value.id)} has already been bootstrapped`);
    else places.push({ self: self.value, running });
  }

  const [first] = places;
  if (first === undefined) return { ok: false, error: refusals[0]! };
  if (places.every(({ self }) => self.id === first.self.id)) return { ok: true, value: first };

  return {
    ok: false,
    error: "the cluster's members report different IDs for this member: retry when the lagging members have caught up",
  };
}

function isStarted({ name, clientUrls }: ReadonlyMember): boolean {
  return name !== "" || clientUrls.length > 0;
}
