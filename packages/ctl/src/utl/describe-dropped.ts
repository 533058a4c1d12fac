/** The output of `etcdutl export` about the state that Go etcd cannot keep. */
import type { DataFiles } from "../ports/index.ts";
import { goQuote, textOf } from "../text/index.ts";

type Dropped = Awaited<ReturnType<DataFiles["exportStore"]>>["dropped"];

/** Returns a line for each dropped quota and rate limit, and what that means for the cluster; empty if there are none. */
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
