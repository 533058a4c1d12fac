/** Large directory listings: recognizing one before it is read, and writing one as JSON in slices. */
import { encodeText } from "@etcd-ts/proto";
import { sortInSlices } from "../mvcc/index.ts";
import type { V2Event } from "./event.ts";
import { formatNode, type NodeForm } from "./event-json.ts";
import type { NodeView, TreeNode } from "./node.ts";
import { compareKeys } from "./paths.ts";

/**
 * Maximum size in characters of a directory listing that is serialized in one step. A listing of that size takes well
 * under a millisecond.
 */
const sliceChars = 64 * 1024;
/** Estimated number of characters in a node's JSON in addition to its key and value. */
const nodeChars = 60;
const sortWork = { keysMax: 1024 };

/**
 * Returns whether a read of this node would return more than about `sliceChars` characters. It stops counting at that
 * limit.
 */
export function isLargeDirectory(node: TreeNode, recursive: boolean): boolean {
  if (node.children === undefined) return false;
  let chars = 0;
  const waiting = [node.children];
  for (const children of waiting) {
    for (const child of children.values()) {
      chars += nodeChars + child.path.length + child.value.length;
      if (chars > sliceChars) return true;
      if (recursive && child.children !== undefined) waiting.push(child.children);
    }
  }
  return false;
}

/**
 * Returns the approximate size in bytes of a view's JSON, or undefined if the view is small enough to be written in one
 * piece.
 */
export function largeViewBytes(view: NodeView): number | undefined {
  if (view.nodes === undefined) return undefined;
  let chars = 0;
  const waiting = [view.nodes];
  for (const nodes of waiting) {
    for (const node of nodes) {
      chars += nodeChars + node.key.length + (node.value?.length ?? 0);
      if (node.nodes !== undefined) waiting.push(node.nodes);
    }
  }
  return chars > sliceChars ? chars : undefined;
}

/** A directory whose children are being written. */
interface OpenDirectory {
  readonly children: Iterator<NodeView>;
  readonly closing: string;
  separator: string;
}

/**
 * Yields the JSON of a read's event in pieces, one slice per step. The text is what `formatEvent` returns, plus a
 * newline. A step may yield undefined. With `sorted`, each directory is sorted as it is reached. There is no recursion,
 * so a tree of any depth works.
 */
export function* listingPieces(
  event: V2Event,
  { form, sorted }: { readonly form: NodeForm; readonly sorted: boolean },
): Generator<Uint8Array | undefined, void, undefined> {
  const open: OpenDirectory[] = [{ children: [event.node].values(), closing: "}\n", separator: "" }];
  let text = `{"action":"${event.action}","node":`;
  for (let directory = open.at(-1); directory !== undefined; directory = open.at(-1)) {
    const next = directory.children.next();
    if (next.done === true) {
      text += open.pop()!.closing;
      continue;
    }
    const view = next.value;
    text += directory.separator;
    directory.separator = ",";
    if (view.nodes === undefined || view.nodes.length === 0) text += formatNode(view, form);
    else {
      const [opening, closing] = bracketsOf(view, form);
      const nodes = sorted ? yield* sortInSlices([...view.nodes], byKey, sortWork) : view.nodes;
      text += opening;
      open.push({ children: nodes.values(), closing, separator: "" });
    }
    if (text.length < sliceChars / 2) continue;
    yield encodeText(text);
    text = "";
  }
  yield encodeText(text);
}

function byKey(left: NodeView, right: NodeView): number {
  return compareKeys(left.key, right.key);
}

/**
 * Returns the parts of a directory's JSON that precede and follow its children. Only `modifiedIndex` and `createdIndex`
 * follow `nodes`.
 */
function bracketsOf(view: NodeView, form: NodeForm): [opening: string, closing: string] {
  const before = formatNode({ ...view, nodes: undefined, modifiedIndex: 0, createdIndex: 0 }, form).slice(0, -1);
  const after = formatNode({ ...view, nodes: undefined }, form).slice(before.length);
  return [`${before},"nodes":[`, `]${after}`];
}
