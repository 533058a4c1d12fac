/** Durations in Go's syntax, as milliseconds. The implementation is in `@etcd-ts/proto`, which etcdctl also uses. */
import { readGoDuration } from "@etcd-ts/proto";

export { formatGoDuration } from "@etcd-ts/proto";

/** Returns the milliseconds of a duration, or `undefined` if it is invalid. */
export function parseGoDuration(text: string): number | undefined {
  const parsed = readGoDuration(text);
  return parsed.ok ? parsed.value : undefined;
}
