/** Splits a large watch response for a client that asked for fragments. */
import { Event } from "@etcd-ts/proto";

/** A member with the default `--max-request-bytes` keeps fragments below 2 MiB. This leaves room for the header. */
const fragmentBytesMax = 2 * 1024 * 1024 - 128;
/** Maximum size of the tag and the length that precede an event in a response. */
const eventPrefixBytes = 6;

/**
 * Returns the events in order, in groups that each fit in a fragment. An event that is too large forms its own group.
 */
export function fragmentsOf(events: readonly Event[]): Event[][] {
  const fragments: Event[][] = [];
  let roomBytes = 0;

  for (const event of events) {
    const sizeBytes = Event.sizeOf(event) + eventPrefixBytes;
    if (sizeBytes > roomBytes) {
      fragments.push([]);
      roomBytes = fragmentBytesMax;
    }
    fragments.at(-1)!.push(event);
    roomBytes -= sizeBytes;
  }
  return fragments;
}
