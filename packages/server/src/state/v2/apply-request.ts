/**
 * Applies v2 requests from the log to the tree, as Go etcd members do. All times come from the request: an expiration
 * is an absolute time, and a `SYNC` request carries the time up to which nodes expire.
 */
import type { Request } from "@etcd-ts/proto";
import type { V2Result } from "./event.ts";
import { rulesOf } from "./rules.ts";
import { type CountedOperation, count, type V2Stats } from "./stats.ts";
import type { TreeChange, V2Tree } from "./tree.ts";

/** The values of the `method` field of a v2 request in the log. */
export const v2Methods = {
  put: "PUT",
  post: "POST",
  delete: "DELETE",
  /** A quorum read, which is ordered through the log. */
  quorumGet: "QGET",
  sync: "SYNC",
  /** A compare-and-swap that may have no condition, as in releases before 2.0. Go members do not support it. */
  compareAndSwap: "CAS",
} as const;

/** The parts of a key space that a request changes. */
export interface ApplyParts {
  readonly tree: V2Tree;
  readonly stats: V2Stats;
  /** The timestamp of the request in Unix nanoseconds or, if it has none, that of the last request that had one. */
  readonly nowNs: bigint;
  /** Called with every change, in order. */
  readonly onChange: (change: TreeChange) => void;
}

type WriteOperation = "set" | "create" | "createInOrder" | "update" | "compareAndSwap" | "delete" | "compareAndDelete";

const counterOf: Readonly<Record<WriteOperation, CountedOperation>> = {
  set: "sets",
  create: "create",
  createInOrder: "create",
  update: "update",
  compareAndSwap: "compareAndSwap",
  delete: "delete",
  compareAndDelete: "compareAndDelete",
};

/** Applies a write and returns its outcome; `undefined` for an unknown method. */
export function applyWrite(request: Request, { tree, stats, nowNs, onChange }: ApplyParts): V2Result | undefined {
  const operation = operationOf(request);
  if (operation === undefined) return undefined;
  const outcome = tree[operation]({
    path: request.path,
    dir: request.dir,
    value: request.val,
    prevValue: request.prevValue,
    prevIndex: request.prevIndex,
    recursive: request.recursive,
    expiration: request.expiration,
    // Go's server honours a refresh only in operations that can keep a value.
    refresh: request.refresh === true && request.method !== v2Methods.post && request.prevExist !== false,
    nowNs,
    rules: rulesOf(request.dialect),
  });
  count(stats, counterOf[operation], outcome.failure === undefined);
  if (outcome.failure !== undefined) return { failure: outcome.failure };
  onChange(outcome);
  return { event: outcome.event };
}

/** Expires the nodes that are due, with an event for each. */
export function applySync(request: Request, parts: ApplyParts): void {
  for (let change = parts.tree.expireNext(request.time); change !== undefined; ) {
    parts.stats.expireCount++;
    parts.onChange(change);
    change = parts.tree.expireNext(request.time);
  }
}

function operationOf(request: Request): WriteOperation | undefined {
  const compares = request.prevIndex > 0 || request.prevValue !== "";
  switch (request.method) {
    case v2Methods.post:
      return "createInOrder";
    case v2Methods.delete:
      // Releases before 2.0 could report `compareAndDelete` even without a condition, and a delete request names a
      // dialect only in that case. Go etcd members treat such a request as a plain delete, which removes the same node.
      return compares || request.dialect !== undefined ? "compareAndDelete" : "delete";
    case v2Methods.compareAndSwap:
      return "compareAndSwap";
    case v2Methods.put:
      if (request.prevExist === false) return "create";
      if (compares) return "compareAndSwap";
      return request.prevExist === true ? "update" : "set";
    default:
      return undefined;
  }
}
