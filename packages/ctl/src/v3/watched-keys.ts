/** Reads the watched keys and their watcher counts. Only etcd-ts members report them. */

import { services } from "@etcd-ts/client";
import { compareBytes } from "@etcd-ts/data";
import type { inspectpb } from "@etcd-ts/proto";
import type { Session } from "./session.ts";

/** The key range [`start`, `end`). An empty `end` selects only `start`, and a single zero byte means no upper bound. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** Returns the watched ranges of all endpoints, or undefined if the request fails at any endpoint. */
export async function readWatchedKeys(session: Session): Promise<readonly inspectpb.WatchedKeys[] | undefined> {
  const { endpoints } = await session.cluster();
  const client = await session.client();
  const options = { timeoutMs: session.timeoutMs };
  try {
    const responses = await Promise.all(
      endpoints.map((endpoint) => client.call(services.Inspect.Watched, {}, { ...options, endpoint })),
    );
    return responses.flatMap(({ ranges }) => ranges);
  } catch {
    return undefined;
  }
}

/** Counts the watchers that a change to any of the keys would notify. */
export function countWatchers(watched: readonly inspectpb.WatchedKeys[], keys: KeyRange): number {
  return watched
    .filter(({ key, rangeEnd }) => overlap({ start: key, end: rangeEnd }, keys))
    .reduce((sum, { watchers }) => sum + watchers, 0);
}

function overlap(one: KeyRange, other: KeyRange): boolean {
  return reaches(one, other.start) && reaches(other, one.start);
}

/** Returns whether `key` is below the range's upper bound. The lower bound is not checked. */
function reaches({ start, end }: KeyRange, key: Uint8Array): boolean {
  if (end.length === 0) return compareBytes(key, start) <= 0;
  return (end.length === 1 && end[0] === 0) || compareBytes(key, end) < 0;
}
