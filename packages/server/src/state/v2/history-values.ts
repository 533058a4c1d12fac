/**
 * Bounds the memory of the event history. An event with large values stays in memory without them once its record is in the
 * backend, and they are read from there when a watch asks for that event.
 */
import type { V2Event } from "./event.ts";
import type { NodeView } from "./node.ts";

/** Maximum total length of an event's values that stays in memory. The whole history then holds about 4 million characters at most. */
const residentCharsMax = 4096;

/** Returns the event itself if its values are small, and otherwise a copy that lacks them. */
export function withoutLargeValues(event: V2Event): V2Event {
  const { node, prevNode } = event;
  if ((node.value?.length ?? 0) + (prevNode?.value?.length ?? 0) <= residentCharsMax) return event;

  return withoutValues(event);
}

/** Returns a copy of an event that lacks its values. */
export function withoutValues(event: V2Event): V2Event {
  const { node, prevNode } = event;

  return { ...event, node: withValue(node), prevNode: prevNode && withValue(prevNode), lacksValues: true };
}

/** Returns a copy of `event` with the values of `stored`. Its other fields are kept, because not all of them are stored. */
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
