/** Builds the members and peer responses with which a test plays the rest of a cluster. */

import type { PeerResponse } from "../../ports/index.ts";
import { Membership, type ReadonlyMember } from "../../state/membership/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";

/** Returns a started voter that is named after its ID, such as `m2`. */
export function memberOf(id: bigint, fields: Partial<ReadonlyMember> = {}): ReadonlyMember {
  const urls = { peerUrls: [`http://m${id}:2380`], clientUrls: [`http://m${id}:2379`] };
  return { id, name: `m${id}`, ...urls, isLearner: false, ...fields };
}

/** Returns a membership with these members, and perhaps witness 5. */
export function membershipOf({
  voters = [] as readonly bigint[],
  learners = [] as readonly bigint[],
  hasWitness = false,
}): Membership {
  const membership = new Membership({ backend: new MemoryBackend() });
  for (const id of [...voters, ...learners])
    membership.apply({ type: "add", member: memberOf(id, { isLearner: learners.includes(id) }) });
  if (hasWitness) membership.applyWitness({ type: "set", id: 5n, url: "file:///witness", onlyFirst: false }, 1);
  return membership;
}

/** Returns a response without headers. */
export function responseOf(status: number, body: string | Uint8Array): PeerResponse {
  return { status, headers: {}, body: typeof body === "string" ? new TextEncoder().encode(body) : body };
}

/** Describes a response as its status, content type and text, such as `404 text/plain: not found`. */
export function describeResponse({ status, headers, body }: PeerResponse): string {
  return `${status} ${headers["Content-Type"]?.replace("; charset=utf-8", "")}: ${new TextDecoder().decode(body)}`;
}
