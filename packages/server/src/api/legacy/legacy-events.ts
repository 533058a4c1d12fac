/**
 * Events in the formats of releases before 2.0: flat in 0.2, with a nested node later, and another flat format in v1.
 * Where a release misreported an event, the event is adjusted here to match before it is encoded.
 */
import { quote } from "../../lib/go-json.ts";
import {
  formatEvent,
  formatTime,
  type NodeForm,
  type NodeView,
  namespaces,
  type V2Event,
  v2Actions,
  zeroTimeNs,
} from "../../state/v2/index.ts";
import type { LegacyParts, LegacyTraits } from "./legacy-dialect.ts";

/** Returns an event as the body of a response or of a watch. */
export function legacyEvent(event: V2Event, { traits }: LegacyParts): string {
  if (traits.flatEvents) return flatEvent(event);
  const form: NodeForm = { keyStart: namespaces.keys.length, rootKey: "/", emptyValues: traits.showsEmptyValues };
  return formatEvent(asShown(event, traits), form);
}

/** Returns the event as the release reported it, which can differ from the actual operation. */
function asShown(event: V2Event, traits: LegacyTraits): V2Event {
  const { action, node, prevNode } = event;
  const isRewrite = action === v2Actions.update || action === v2Actions.compareAndSwap;
  const expiration = node.expiration === 0n ? zeroTimeNs : node.expiration;
  const hidesDirectory = action === v2Actions.expire || (isRewrite && !traits.marksUpdatedDirectories);
  return {
    ...event,
    node: hidesDirectory ? { ...node, dir: false } : node,
    // The 0.x releases showed the previous node with the new expiration, because they read the expiration only when
    // writing the response.
    prevNode:
      isRewrite && prevNode !== undefined && prevNode.expiration !== 0n ? { ...prevNode, expiration } : prevNode,
  };
}

/**
 * Formats an event as 0.2 did: the node's fields and the old value are at the top level, and there is no created index.
 */
function flatEvent(event: V2Event): string {
  const { action, node, prevNode } = event;
  const isGone = action === v2Actions.delete || action === v2Actions.expire;
  const prevValue = action === v2Actions.expire || event.keptValue ? "" : (prevNode?.value ?? "");
  const dir = node.dir && action !== v2Actions.expire && action !== v2Actions.update;
  const value = isGone ? "" : (node.value ?? "");
  return `{"action":"${action}"${flatNode(node, { dir, prevValue, value })}}`;
}

function flatNode(
  node: NodeView,
  { dir, prevValue, value }: { dir: boolean; prevValue: string; value: string },
): string {
  let text = `,"key":${quote(clientKey(node))}`;
  if (dir) text += ',"dir":true';
  if (prevValue !== "") text += `,"prevValue":${quote(prevValue)}`;
  if (value !== "") text += `,"value":${quote(value)}`;

  const children = (node.nodes ?? []).map((child) =>
    flatNode(child, { dir: child.dir, prevValue: "", value: child.value ?? "" }),
  );
  if (children.length > 0) text += `,"kvs":[${children.map((fields) => `{${fields.slice(1)}}`).join(",")}]`;
  if (node.expiration !== 0n) text += `,"expiration":"${formatTime(node.expiration)}"`;

  const ttl = roundedUp(node);
  if (ttl !== 0) text += `,"ttl":${ttl}`;
  return `${text},"modifiedIndex":${node.modifiedIndex}`;
}

/**
 * Returns the remaining seconds as 0.2 computed them: truncated, plus one, so that a key that has just expired shows 1.
 */
function roundedUp({ expiration, ttl }: NodeView): number {
  return expiration !== 0n && ttl <= 0 ? ttl + 1 : ttl;
}

function clientKey({ key }: NodeView): string {
  return key.length > namespaces.keys.length ? key.slice(namespaces.keys.length) : "/";
}

/**
 * Formats an event for v1: a flat object, or an array for a directory. Conditional writes get the action `testAndSet`.
 */
export function v1Event(
  event: V2Event,
  { traits, index }: { traits: LegacyTraits; index: number | undefined },
): string {
  const { node } = event;
  const own = index ?? node.modifiedIndex;
  if (node.dir) {
    const children = (node.nodes ?? []).map((child) => {
      const rest = (child.dir ? ',"dir":true' : "") + v1Value("value", child.value, traits);
      return `{"action":"${event.action}","key":${quote(clientKey(child))}${rest},"index":${own}}`;
    });
    return `[${children.join(",")}]`;
  }

  const isTest = event.action === v2Actions.compareAndSwap || event.action === v2Actions.create;
  const prevValue = event.prevNode?.value;
  const isNew = event.action === v2Actions.set && (traits.showsEmptyValues ? prevValue === undefined : !prevValue);
  let text = `"action":"${isTest ? "testAndSet" : event.action}","key":${quote(clientKey(node))}`;
  text += v1Value("prevValue", prevValue, traits) + v1Value("value", node.value, traits);
  if (isNew) text += ',"newKey":true';
  if (node.expiration !== 0n) text += `,"expiration":"${formatTime(node.expiration)}"`;

  const ttl = traits.flatEvents ? roundedUp(node) : node.ttl;
  if (ttl !== 0) text += `,"ttl":${ttl}`;
  return `{${text},"index":${own}}`;
}

function v1Value(name: string, value: string | undefined, { showsEmptyValues }: LegacyTraits): string {
  if (value === undefined || (value === "" && !showsEmptyValues)) return "";
  return `,"${name}":${quote(value)}`;
}
