/**
 * Events and nodes as JSON, in the order of fields and with the escapes that Go's encoder gives: the responses clients
 * get, and the form in which histories are stored. Written out by hand, because it is on the path of every request.
 */
import { quoteKnown } from "../../lib/go-json.ts";
import type { V2Event } from "./event.ts";
import { formatTime } from "./go-time.ts";
import type { NodeView } from "./node.ts";

/** Settings for the JSON of a node. */
export interface NodeForm {
  /** The length of the namespace prefix to strip from every key. */
  readonly keyStart: number;
  /** The key to write if stripping leaves nothing; if empty, the field is omitted. */
  readonly rootKey: string;
  /** Whether a file without a value shows an empty one. */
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
