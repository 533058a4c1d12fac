/**
 * The Inspect service, an extension to etcd's API: lists this member's watched key ranges for `etcdctl top`, and its
 * kinds of state for the commands that copy it. It requires the role `root` when authentication is enabled.
 */
import { inspectpb } from "@etcd-ts/proto";
import { heldKinds } from "../../features/index.ts";
import { keyBytes } from "../../lib/key-string.ts";
import { type Handlers, unary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Maximum number of watched ranges that a response lists. The rest are only counted, in the `others` field. */
const rangesMax = 10_000;

/** Returns the handlers of the Inspect service. */
export function inspectHandlers(member: V3Member): Handlers<"Inspect"> {
  return {
    Contents: unary((_request, reply) => reply(undefined, { kinds: heldKinds(member.state) })),
    Watched: unary((_request, reply) => {
      const { groups, others } = member.watchHub.watchedAtMost(rangesMax);
      const ranges = groups.map(({ start, end, count }) =>
        inspectpb.WatchedKeys.create({
          key: keyBytes(start),
          rangeEnd: end === start ? new Uint8Array(0) : end === undefined ? new Uint8Array(1) : keyBytes(end),
          watchers: count,
        }),
      );
      reply(undefined, { ranges, others });
    }),
  };
}
