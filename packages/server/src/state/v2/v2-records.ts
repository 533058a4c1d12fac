/**
 * Encodes and decodes the backend records of the v2 key space.
 *
 * Bucket `v2`:
 *   "n" id (8 bytes, big endian)      → JSON [directory's id, name, createdIndex, modifiedIndex, expiration, dir,
 *                                     value]
 *   "e" index mod 1000 (2 bytes)      → the event as JSON, as etcd stores it
 *   "i"                               → the index of a snapshot that was restored, as JSON
 * A directory has a smaller id than its children, so the tree can be rebuilt in key order. The root's directory id
 * is 0. The tree's index is that of the newest event, or the restored index if there is no event yet.
 */
import { decodeDocument } from "@etcd-ts/proto";
import { equalBytes } from "../../lib/bytes.ts";
import { quoteKnown } from "../../lib/go-json.ts";
import type { V2Event } from "./event.ts";
import { historyEventsMax } from "./event-history.ts";
import { formatEvent, type NodeForm, storedForm } from "./event-json.ts";
import type { TreeNode } from "./node.ts";
import { childPath, nameOf } from "./paths.ts";
import { isIndex, readEvent } from "./read-event.ts";
import type { StoredNode } from "./tree.ts";

/** Thrown when a record in the `v2` bucket cannot be decoded. */
export class V2CorruptError extends Error {
  override readonly name = "V2CorruptError";
}

/** The first byte of a record's key: "n" for a node, and "e" for an event. */
export const recordTags = { node: 0x6e, event: 0x65 } as const;
const nodeKeyBytes = 9;
/** The backend key of the record that holds the v2 index of a restored snapshot. */
export const indexKey = Uint8Array.of(0x69);

/** Returns the key of a node's record. */
export function nodeKey(id: number): Uint8Array {
  const key = new Uint8Array(nodeKeyBytes);
  key[0] = recordTags.node;
  for (let at = nodeKeyBytes - 1, rest = id; rest > 0; at--) {
    key[at] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return key;
}

/** Returns the key of an event's record. */
export function eventKey(index: number): Uint8Array {
  const slot = index % historyEventsMax;
  return Uint8Array.of(recordTags.event, slot >> 8, slot & 0xff);
}

/**
 * Returns a node's record. It refers to its directory by ID, because with full paths the writes for one deep key would
 * grow quadratically.
 */
export function nodeRecord(node: TreeNode): string {
  const { path, parent, createdIndex, modifiedIndex, expiration, children, value, isPlain } = node;
  const place = `${parent?.id ?? 0},${quoteKnown(nameOf(path), isPlain)},${createdIndex},${modifiedIndex}`;
  const expires = expiration === 0n ? "" : String(expiration);
  return `[${place},"${expires}",${children !== undefined},${quoteKnown(value, isPlain)}]`;
}

/** Returns the record of a permanent directory that, like a namespace, exists from index 0. */
export function emptyDirectoryRecord(parentId: number, name: string): string {
  return JSON.stringify([parentId, name, 0, 0, "", true, ""]);
}

/** Returns the id in the key of a node's record. */
export function nodeIdOf(key: Uint8Array): number {
  return Number(new DataView(key.buffer, key.byteOffset).getBigUint64(1));
}

/** Returns the parent directory's ID from the start of a node's record, without parsing the rest. */
export function parentIdOf(key: Uint8Array, bytes: Uint8Array): number {
  const end = bytes.indexOf(0x2c);
  const text = decodeDocument(bytes.subarray(1, Math.max(end, 1)));
  if (!/^\d{1,16}$/.test(text)) throw corrupt(key, "no directory");
  return Number(text);
}

/** Decodes a node's record. A directory is added to `directories`, from which the paths of later nodes are built. */
export function decodeNode(key: Uint8Array, bytes: Uint8Array, directories: Map<number, string>): StoredNode {
  const fields = parse(key, bytes);
  if (!Array.isArray(fields)) throw corrupt(key, "no list");
  const [parentId, name, createdIndex, modifiedIndex, expires, dir, value] = fields as unknown[];
  const id = nodeIdOf(key);
  const isNode =
    typeof parentId === "number" &&
    typeof name === "string" &&
    isIndex(createdIndex) &&
    isIndex(modifiedIndex) &&
    typeof expires === "string" &&
    /^(?:-?\d{1,20})?$/.test(expires) &&
    typeof dir === "boolean" &&
    typeof value === "string" &&
    equalBytes(nodeKey(id), key);
  if (!isNode) throw corrupt(key, "no node");
  const directory = directories.get(parentId);
  if ((directory === undefined) !== (parentId === 0)) throw corrupt(key, `a node of directory ${parentId}`);
  const path = directory === undefined ? "/" : childPath(directory, name);
  if (dir) directories.set(id, path);
  return { id, path, createdIndex, modifiedIndex, expiration: BigInt(expires), dir, value };
}

/** Matches the format of `nodeRecord`, without validating the strings of name and value. */
const nodeForm = /^\[\d+,("(?:[^"\\]|\\.)*"),(\d+),(\d+),"(-?\d*)",(true|false),(".*")\]$/s;

/**
 * The fields of a node, ready to be written as JSON. The name and the value stay quoted JSON strings, which is much
 * cheaper than parsing them.
 */
export interface NodeTexts {
  readonly nameJson: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  /** The expiry time in Unix nanoseconds; 0 for no expiry. */
  readonly expiration: bigint;
  readonly valueJson: string;
}

/** Returns the fields of a node's record, with name and value still JSON-encoded. */
export function nodeTexts(key: Uint8Array, bytes: Uint8Array): NodeTexts & { readonly dir: boolean } {
  const parts = nodeForm.exec(decodeDocument(bytes));
  if (parts === null) throw corrupt(key, "no node");
  const [, nameJson, created, modified, expires, dir, valueJson] = parts;
  const indexes = { createdIndex: Number(created), modifiedIndex: Number(modified) };
  const expiration = expires === "" ? 0n : BigInt(expires!);
  return { nameJson: nameJson!, ...indexes, expiration, dir: dir === "true", valueJson: valueJson! };
}

/** Decodes the record that holds the v2 index of a restored snapshot. */
export function decodeIndex(key: Uint8Array, bytes: Uint8Array): number {
  const index = parse(key, bytes);
  if (!equalBytes(key, indexKey) || !isIndex(index)) throw corrupt(key, "no index");
  return index;
}

/** Returns an event's record, in which a refresh is marked as in etcd's own snapshots. */
export function eventRecord(event: V2Event, form: NodeForm = storedForm): string {
  const text = formatEvent(event, form);
  return event.refresh ? `${text.slice(0, -1)},"refresh":true}` : text;
}

/** Reads an event from its record. */
export function decodeEvent(key: Uint8Array, bytes: Uint8Array): V2Event {
  const event = readEvent(parse(key, bytes));
  if (event === undefined || !equalBytes(eventKey(event.node.modifiedIndex), key)) throw corrupt(key, "no event");
  return event;
}

const eventStart = '{"action":"';
const indexField = '"modifiedIndex":';
const indexDigitsMax = 16;

/**
 * Returns a stored event's text, which is in the format of etcd's snapshots, and its index. Other fields are not
 * validated.
 */
export function eventText(key: Uint8Array, bytes: Uint8Array): { readonly text: string; readonly index: number } {
  const text = decodeDocument(bytes);
  // The first match is the field of the event's own node. It cannot be inside a key or value, because quotes there are
  // escaped.
  const at = text.indexOf(indexField) + indexField.length;
  const index = Number.parseInt(text.slice(at, at + indexDigitsMax), 10);
  if (!text.startsWith(eventStart) || !isIndex(index) || !equalBytes(eventKey(index), key))
    throw corrupt(key, "no event");
  return { text, index };
}

function parse(key: Uint8Array, bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decodeDocument(bytes)) as unknown;
  } catch (cause) {
    throw corrupt(key, "no JSON", cause);
  }
}

function corrupt(key: Uint8Array, found: string, cause?: unknown): V2CorruptError {
  return new V2CorruptError(`bucket v2, key [${key.join(" ")}]: expected a record of the v2 tree, found ${found}`, {
    cause,
  });
}
