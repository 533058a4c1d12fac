/** Checks that no proposal is committed twice, on any API and even if the second copy changes nothing. */
import { peekInternalRequest } from "@etcd-ts/proto";
import { EntryType } from "@etcd-ts/raft";
import type { Member } from "@etcd-ts/server";
import type { Complain } from "../bugs.ts";

/** Decodes each byte value to a distinct character, so that entry data can serve as a `Map` key. */
const decoder = new TextDecoder("latin1");
/** The first and the last protobuf tag of the requests that a client may give an ID. */
const putTag = 0x22;
const leaseRevokeTag = 0x4a;
const idBytes = 16;

/**
 * Reports a violation if the member applies two entries with the same data, which includes the proposer's ID, or with
 * the same client's ID.
 */
export function checkAtMostOnce({ events }: Pick<Member, "events">, complain: Complain): void {
  const indexes = new Map<string, number>();

  events.entriesApplied.subscribe((entries) => {
    for (const { type, index, data } of entries) {
      if (type !== EntryType.normal || data.length === 0) continue;

      const clientId = clientIdOf(data);
      const key = decoder.decode(clientId ?? data);
      const first = indexes.get(key) ?? index;
      if (first !== index)
        complain(`${clientId ? "a request ID" : "a proposal"} was applied twice, as entries ${first} and ${index}`);
      indexes.set(key, first);
    }
  });
}

/** Returns the request ID that a client has given to an entry, if any. */
function clientIdOf(data: Uint8Array): Uint8Array | undefined {
  const isKeyOrLeaseWrite = data[0]! >= putTag && data[0]! <= leaseRevokeTag;
  return isKeyOrLeaseWrite ? peekInternalRequest(data).name?.subarray(0, idBytes) : undefined;
}
