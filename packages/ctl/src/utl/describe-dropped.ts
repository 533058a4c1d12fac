/**
 * Formats the warning of `etcdutl export` about the quotas and rate limits that it drops, because Go etcd does not
 * support them.
 */
import type { DataFiles } from "../ports/index.ts";
import { goQuote, textOf } from "../text/index.ts";

type Dropped = Awaited<ReturnType<DataFiles["exportStore"]>>["dropped"];

/** Returns a line for each dropped quota and rate limit, followed by a warning. Returns "" if nothing was dropped. */
export function describeDropped({ quotas, rateLimits }: Dropped): string {
  const lines = [
    ...quotas.map(({ prefix }) => `dropped the quota of prefix ${goQuote(textOf(prefix))}\n`),
    ...rateLimits.map(({ name }) => `dropped the rate limit ${goQuote(name)}\n`),
  ];
  if (lines.length === 0) return "";

  const advice =
    "Warning: Go etcd has no quotas or rate limits. Members that still run etcd-ts ignore this member " +
    "until all are deleted, with `etcdctl quota delete` and `etcdctl rate-limit delete`.\n";
  return lines.join("") + advice;
}
