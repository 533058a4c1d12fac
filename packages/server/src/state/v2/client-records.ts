/**
 * Selects the part of a stored v2 tree that a new cluster inherits: the clients' keys, the users and roles, and the
 * index. The event history and the cluster's records about itself (`/0`, and the machines of etcd 0.x) are left out.
 *
 * The generators read a backend view in slices, and yield after each so that the caller can pause. Their memory does
 * not grow with the number of keys.
 */
import { encodeText } from "@etcd-ts/proto";
import { successor } from "../../lib/bytes.ts";
import { type BackendEntry, buckets, isCutSlice, type VisitEntry } from "../../ports/index.ts";
import { machinesPath } from "./member-records.ts";
import { authEnabledPath, namespaces, parentPath } from "./paths.ts";
import { newestIndex, type TreeView } from "./stored-history.ts";
import type { StoredNode } from "./tree.ts";
import {
  decodeIndex,
  decodeNode,
  emptyDirectoryRecord,
  indexKey,
  nodeIdOf,
  nodeKey,
  parentIdOf,
} from "./v2-records.ts";

/** The client data that a v2 tree holds. */
export interface V2Survey {
  readonly hasKeys: boolean;
  /** Whether there are users or roles, or authentication is enabled. */
  readonly hasAuth: boolean;
  readonly isAuthEnabled: boolean;
}

const slice = { limit: 500, bytesMax: 256 * 1024 };
const legacyPath = parentPath(machinesPath);

/** Returns which kinds of client data the stored tree holds. Throws `V2CorruptError` for a corrupt record. */
export function* surveyV2(view: TreeView): Generator<undefined, V2Survey> {
  const survey = { hasKeys: false, hasAuth: false, isAuthEnabled: false };

  yield* visitClientNodes(view, (_record, node) => {
    if (node === undefined) return;
    const { path, dir, value } = node;
    if (path === authEnabledPath) survey.isAuthEnabled = value === "true";
    else if (isBelow(path, namespaces.auth)) survey.hasAuth ||= !dir;
    else if (isBelow(path, namespaces.keys)) survey.hasKeys ||= path !== legacyPath || !dir;
  });
  return { ...survey, hasAuth: survey.hasAuth || survey.isAuthEnabled };
}

/** Visits, in key order, the records of bucket `v2` for a new cluster that has no members yet. */
export function* visitClientRecords(view: TreeView, visit: VisitEntry): Generator<undefined, void> {
  visit(indexKey, encodeText(String(yield* storedIndex(view))));

  let clusterDirectoryId = 0;
  let lastId = 0;
  yield* visitClientNodes(view, ({ key, value }, node) => {
    if (node?.path === namespaces.members) clusterDirectoryId = node.id;
    lastId = nodeIdOf(key);
    visit(key, value);
  });

  // A tree with a nonzero index records its members only if this directory exists.
  visit(nodeKey(lastId + 1), encodeText(emptyDirectoryRecord(clusterDirectoryId, "members")));
}

function* storedIndex(view: TreeView): Generator<undefined, number> {
  const search = newestIndex(view);
  let step = search.next();
  for (; step.done !== true; step = search.next()) yield undefined;
  if (step.value > 0) return step.value;

  const record = view.get(buckets.v2, indexKey);
  return record === undefined ? 0 : decodeIndex(indexKey, record);
}

/**
 * Visits the records of the inherited nodes, directories before their children. `node` is undefined inside the clients'
 * directories, whose paths are not tracked.
 */
function* visitClientNodes(
  view: TreeView,
  visit: (record: BackendEntry, node: StoredNode | undefined) => void,
): Generator<undefined, void> {
  const tracked = new Map<number, string>();

  for (let start = nodeKey(0); ; yield undefined) {
    const range = { start, ...slice };
    const records = view.slice(buckets.v2, range);
    for (const record of records) {
      const parentId = parentIdOf(record.key, record.value);
      const node = parentId === 0 || tracked.has(parentId) ? decodeNode(record.key, record.value, tracked) : undefined;
      if (node !== undefined && describesCluster(node.path)) continue;

      if (node !== undefined && isBelow(node.path, namespaces.keys) && node.path !== legacyPath)
        tracked.delete(node.id);
      visit(record, node);
    }

    if (!isCutSlice(records, range)) return;
    start = successor(records.at(-1)!.key);
  }
}

function describesCluster(path: string): boolean {
  return isBelow(path, namespaces.members) || path === machinesPath || isBelow(path, machinesPath);
}

function isBelow(path: string, directory: string): boolean {
  return path.startsWith(`${directory}/`);
}
