/** Durations in Go's syntax, as milliseconds. The implementation is in `@etcd-ts/proto`, which etcdctl also uses. */
import { readGoDuration } from "@etcd-ts/proto";

export { formatGoDuration } from "@etcd-ts/proto";

/** Returns the milliseconds of a duration, or `undefined` if Go would reject it. */
export function parseGoDuration(text: string): number | undefined {
  const parsed = readGoDuration(text);
  return parsed.ok ? parsed.value : undefined;
}

/** Parses a Go duration that may start with a number of days, as in `7d` or `1d12h`. */
export function parseWithDays(text: string): number | undefined {
  const [, days, rest] = /^(\d+(?:\.\d+)?)d(.*)$/.exec(text) ?? [];
  if (days === undefined) return parseGoDuration(text);
  const restMs = parseGoDuration(rest || "0");
  return restMs === undefined ? undefined : Number(days) * 86_400_000 + restMs;
}
