/**
 * Limits the memory that the v2 event history uses. Once the record of an event is in the backend, its large values are
 * dropped from memory. They are read back from the backend when a watch asks for that event.
 */
import type { V2Event } from "./event.ts";
import type { NodeView } from "./node.ts";

/**
 * Maximum total length in characters of an event's values that are kept in memory. The whole history thus holds at most
 * about 4 million characters of values.
 */
const residentCharsMax = 4096;

/** Returns the event itself if its values are small, and otherwise a copy that lacks them. */
export function withoutLargeValues(event: V2Event): V2Event {
  const { node, prevNode } = event;
  if ((node.value?.length ?? 0) + (prevNode?.value?.length ?? 0) <= residentCharsMax) return event;

  return withoutValues(event);
}

/** Returns a copy of the event from which the values of `node` and `prevNode` are removed. */
export function withoutValues(event: V2Event): V2Event {
  const { node, prevNode } = event;

  return { ...event, node: withValue(node), prevNode: prevNode && withValue(prevNode), lacksValues: true };
}

/**
 * Returns a copy of `event` with the values of `stored`. Its other fields are kept, because not all of them are stored.
 */
export function withValuesOf(event: V2Event, stored: V2Event): V2Event {
  const { lacksValues: _, node, prevNode, ...rest } = event;

  return {
    ...rest,
    node: withValue(node, stored.node.value),
    prevNode: prevNode && withValue(prevNode, stored.prevNode?.value),
  };
}

function withValue(node: NodeView, value?: string): NodeView {
  return { ...node, value };
}
