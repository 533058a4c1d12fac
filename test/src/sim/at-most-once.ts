/** Checks that no proposal is committed twice, on any API and even if the second copy changes nothing. */
import { EntryType } from "@etcd-ts/raft";
import type { Member } from "@etcd-ts/server";
import type { Complain } from "./bugs.ts";

/** Decodes each byte value to a distinct character, so that entry data can serve as a `Map` key. */
const decoder = new TextDecoder("latin1");

/** Reports a violation if the member applies two entries with the same data, which includes the request ID. */
export function checkAtMostOnce({ events }: Pick<Member, "events">, complain: Complain): void {
  const indexes = new Map<string, number>();

  events.entriesApplied.subscribe((entries) => {
    for (const { type, index, data } of entries) {
      if (type !== EntryType.normal || data.length === 0) continue;

      const key = decoder.decode(data);
      const first = indexes.get(key) ?? index;
      if (first !== index) complain(`a proposal was applied twice, as entries ${first} and ${index}`);
      indexes.set(key, first);
    }
  });
}
