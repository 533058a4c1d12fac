/**
 * Serializes the v2 key space in etcd's snapshot format (see `etcd-snapshot.ts`). It yields pieces and does not
 * recurse, so that it handles a tree of any depth and size. The consumer decides how much work is done at a time.
 */
import { encodeText } from "@etcd-ts/proto";
import { quote } from "../../lib/go-json.ts";
import { historyEventsMax } from "./event-history.ts";
import { formatTime, zeroTimeText } from "./go-time.ts";
import type { TreeNode } from "./node.ts";
import { compareKeys, nameOf } from "./paths.ts";
import type { V2Stats } from "./stats.ts";
import type { NodeTexts } from "./v2-records.ts";

/** A node to be written to the snapshot. Its children are read lazily. */
export interface SnapshotNode extends NodeTexts {
  /** The nodes in a directory, undefined for a file. */
  readonly children: Iterator<SnapshotNode> | undefined;
}

/** The parts that a snapshot is made from. */
export interface SnapshotSource {
  /** The root node, whose path is always written as `/`. */
  readonly root: SnapshotNode;
  readonly index: number;
  /** Consecutive events, oldest first. `firstIndex` and `lastIndex` are 0 if there are no events. */
  readonly history: {
    readonly firstIndex: number;
    readonly lastIndex: number;
    /** The events as JSON texts, in the form in which they are stored. */
    readonly events: Iterable<string>;
  };
  readonly stats: V2Stats;
}

/** The empty piece that `snapshotPieces` yields to pause when it has no bytes yet. */
export const breath: Uint8Array = new Uint8Array(0);

const storeVersion = 2;
/** The size in characters at which a piece of the snapshot is yielded. A piece may exceed it by one node or event. */
const pieceChars = 128 * 1024;
/**
 * Maximum number of nodes or events serialized between two yields. That many take well below a millisecond, unless they
 * are large.
 */
const partsMax = 100;

/**
 * Converts an in-memory node to a `SnapshotNode`, with its children sorted as in Go. The tree must not change while it
 * is written.
 */
export function liveNode({ path, value, children, ...fields }: TreeNode): SnapshotNode {
  const held = children === undefined ? undefined : sortedNodes(children);
  return { ...fields, nameJson: quote(nameOf(path)), valueJson: quote(value), children: held };
}

function* sortedNodes(children: ReadonlyMap<string, TreeNode>): Generator<SnapshotNode> {
  for (const [, child] of [...children].sort(([left], [right]) => compareKeys(left, right))) yield liveNode(child);
}

/**
 * Yields the snapshot's bytes in order. An empty piece carries no data, and only gives the caller a chance to yield to
 * the event loop.
 */
export function* snapshotPieces(source: SnapshotSource): Generator<Uint8Array> {
  let text = "";
  let parts = 0;
  for (const part of snapshotParts(source)) {
    text += part;
    if (text.length >= pieceChars) {
      yield encodeText(text);
      text = "";
      parts = 0;
    } else if (++parts % partsMax === 0) yield breath;
  }
  yield encodeText(text);
}

function* snapshotParts({ root, index, history, stats }: SnapshotSource): Generator<string> {
  yield '{"Root":';
  yield* treeParts(root);
  yield ',"WatcherHub":{"EventHistory":{"Queue":{"Events":[';
  const { firstIndex, lastIndex, events } = history;
  let count = 0;
  for (const event of events) yield `${count++ === 0 ? "" : ","}${event}`;
  const padding = ",null".repeat(historyEventsMax - count).slice(count === 0 ? 1 : 0);
  const ring = `"Size":${count},"Front":0,"Back":${count % historyEventsMax},"Capacity":${historyEventsMax}`;
  yield `${padding}],${ring}},"StartIndex":${firstIndex},"LastIndex":${lastIndex}}}`;
  yield `,"CurrentIndex":${index},"Stats":${JSON.stringify(stats)},"CurrentVersion":${storeVersion}}`;
}

interface OpenDirectory {
  /**
   * The text with which the JSON path of each child of this directory begins, from the opening quote to the trailing
   * slash.
   */
  readonly start: string;
  readonly children: Iterator<SnapshotNode>;
  isEmpty: boolean;
}

function* treeParts(root: SnapshotNode): Generator<string> {
  yield nodeHead(root, '"/"');
  const open: OpenDirectory[] =
    root.children === undefined ? [] : [{ start: '"/', children: root.children, isEmpty: true }];
  for (let directory = open.at(-1); directory !== undefined; directory = open.at(-1)) {
    const { value: node, done } = directory.children.next();
    if (done === true) {
      open.pop();
      yield "}}";
      continue;
    }
    const pathJson = directory.start + node.nameJson.slice(1);
    yield `${directory.isEmpty ? "" : ","}${node.nameJson}:${nodeHead(node, pathJson)}`;
    directory.isEmpty = false;
    if (node.children !== undefined)
      open.push({ start: `${pathJson.slice(0, -1)}/`, children: node.children, isEmpty: true });
  }
}

/** Returns the complete JSON of a file node or, for a directory, the part of its JSON that precedes its children. */
function nodeHead(node: SnapshotNode, pathJson: string): string {
  const { createdIndex, modifiedIndex, expiration, valueJson, children } = node;
  const expires = expiration === 0n ? zeroTimeText : formatTime(expiration);
  const own = `"Path":${pathJson},"CreatedIndex":${createdIndex},"ModifiedIndex":${modifiedIndex}`;
  const held = children === undefined ? "null}" : "{";
  return `{${own},"ExpireTime":"${expires}","Value":${valueJson},"Children":${held}`;
}
