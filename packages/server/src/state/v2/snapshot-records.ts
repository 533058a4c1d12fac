/**
 * Converts a v2 snapshot in etcd's format to backend records, with which a new store is filled. The tree is built once,
 * only to produce these records.
 */

import type { Request } from "@etcd-ts/proto";
import { type BackendPair, buckets } from "../../ports/index.ts";
import { applyWrite } from "./apply-request.ts";
import { decodeV2Snapshot } from "./etcd-snapshot.ts";
import type { V2Event } from "./event.ts";
import { EventHistory } from "./event-history.ts";
import type { NodeView } from "./node.ts";
import { createStats } from "./stats.ts";
import { V2Tree } from "./tree.ts";
import { V2Bucket } from "./v2-bucket.ts";

/** The backend records of a v2 tree, and read access to the tree's nodes. */
export interface SnapshotRecords {
  /** Returns a node with its content, if it exists. */
  peek(path: string): NodeView | undefined;
  /** Yields the records of bucket `v2` as key-value pairs. Call it only once. */
  pairs(): Generator<BackendPair>;
}

/** Decodes a v2 snapshot into records. Throws `V2SnapshotError` if it is invalid. */
export function snapshotRecords(data: Uint8Array): SnapshotRecords {
  const { nodes, index, events } = decodeV2Snapshot(data);
  return recordsOf((tree) => tree.load(nodes, index), events);
}

/** Returns the records of a new tree to which the requests were applied, without a history. */
export function recordsOfRequests(requests: readonly Request[]): SnapshotRecords {
  return recordsOf((tree) => {
    tree.createNamespaces();
    const parts = { tree, stats: createStats(), nowNs: 0n, onChange() {} };
    for (const request of requests) applyWrite(request, parts);
  }, []);
}

function recordsOf(fill: (tree: V2Tree) => void, events: Iterable<V2Event>): SnapshotRecords {
  let staged: BackendPair[] = [];
  const bucket = new V2Bucket({
    put: (_bucket, key, value) => void staged.push({ bucket: buckets.v2, key, value }),
    delete() {},
    slice: () => [],
  });
  const tree = new V2Tree(bucket);
  fill(tree);
  return {
    peek: (path) => tree.peek(path, 0n),
    *pairs() {
      const history = new EventHistory(() => {
        throw new Error("v2: events are only written here");
      });
      for (const event of events) history.add(event);
      bucket.rewrite(tree.root, tree.index);
      for (let isDone = false; !isDone; ) {
        isDone = bucket.stageForCommit(history);
        yield* staged;
        staged = [];
      }
    },
  };
}
