/** Formats etcdctl's output for a watch. */
import { Event, ResponseHeader, WatchResponse } from "@etcd-ts/proto";
import { keyFields, simpleKey } from "./key-views.ts";
import { messageJson } from "./message-json.ts";
import { headerFields, type View } from "./view.ts";

/** Shows the events of a watch. */
export function watchView(response: WatchResponse): View {
  const { header, events, compactRevision, canceled, created, cancelReason } = response;
  return {
    json() {
      const list = events.length === 0 ? "null" : `[${events.map((event) => messageJson(Event, event)).join(",")}]`;
      const flags = `"CompactRevision":${compactRevision},"Canceled":${canceled},"Created":${created}`;
      const top = header === undefined ? "null" : messageJson(ResponseHeader, header);
      return `{"Header":${top},"Events":${list},${flags},"CancelReason":${JSON.stringify(cancelReason)}}`;
    },
    protobuf: () =>
      WatchResponse.encode(
        WatchResponse.create({ ...(header && { header }), events, compactRevision, canceled, created }),
      ),
    *simple(style) {
      for (const event of events) {
        yield `${eventName(event)}\n`;
        if (event.prevKv !== undefined) yield* simpleKey(event.prevKv, style);
        if (event.kv !== undefined) yield* simpleKey(event.kv, style);
      }
    },
    *fields(style) {
      yield headerFields(header, style);
      for (const event of events) {
        yield `"Type" : ${eventName(event)}\n`;
        if (event.prevKv !== undefined) yield keyFields(event.prevKv, { ...style, prefix: "Prev" });
        if (event.kv !== undefined) yield keyFields(event.kv, { ...style, prefix: "" });
      }
    },
  };
}

/** Returns the name of an event's type: `PUT` or `DELETE`. */
export function eventName({ type }: Event): string {
  return ["PUT", "DELETE"][type] ?? String(type);
}
