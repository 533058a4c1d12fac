/**
 * Formats v2 events and nodes as JSON, with the same field order and escapes as Go's encoder. The JSON is used both for
 * responses to clients and for the stored history. The encoder is hand-written for speed, because every request uses
 * it.
 */
import { quoteKnown } from "../../lib/go-json.ts";
import type { V2Event } from "./event.ts";
import { formatTime } from "./go-time.ts";
import type { NodeView } from "./node.ts";

/** Options that control how a v2 node is formatted as JSON. */
export interface NodeForm {
  /** The length of the namespace prefix to strip from every key. */
  readonly keyStart: number;
  /**
   * The key to write if nothing remains after the namespace prefix is stripped. If it is empty, the `key` field is
   * omitted.
   */
  readonly rootKey: string;
  /** Whether a file with an empty value is written with `"value":""`. If false, the field is omitted. */
  readonly emptyValues: boolean;
}

/** The form in which the history stores nodes: with their full paths, including the namespace. */
export const storedForm: NodeForm = { keyStart: 0, rootKey: "", emptyValues: true };

/** Returns an event as JSON: its action, its node and, if there is one, its previous node. */
export function formatEvent(event: V2Event, form: NodeForm): string {
  const prevNode = event.prevNode === undefined ? "" : `,"prevNode":${formatNode(event.prevNode, form)}`;
  return `{"action":"${event.action}","node":${formatNode(event.node, form)}${prevNode}}`;
}

/** Returns a node as JSON, including all descendants that the view contains. */
export function formatNode(view: NodeView, form: NodeForm): string {
  const key = view.key.length > form.keyStart ? view.key.slice(form.keyStart) : form.rootKey;
  const isPlain = view.isPlain === true;
  const first = key === "" ? "" : `"key":${quoteKnown(key, isPlain)}`;
  let rest = "";
  if (view.value !== undefined && (view.value !== "" || form.emptyValues))
    rest = `,"value":${quoteKnown(view.value, isPlain)}`;
  if (view.dir) rest += ',"dir":true';
  if (view.expiration !== 0n) rest += `,"expiration":"${formatTime(view.expiration)}"`;
  if (view.ttl !== 0) rest += `,"ttl":${view.ttl}`;
  if (view.nodes !== undefined && view.nodes.length > 0)
    rest += `,"nodes":[${view.nodes.map((one) => formatNode(one, form)).join(",")}]`;
  if (view.modifiedIndex !== 0) rest += `,"modifiedIndex":${view.modifiedIndex}`;
  if (view.createdIndex !== 0) rest += `,"createdIndex":${view.createdIndex}`;
  // Removing the leading comma copies the whole text, so it is done only for roots that have no key.
  return first === "" ? `{${rest.slice(1)}}` : `{${first}${rest}}`;
}
