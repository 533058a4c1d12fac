/**
 * Reads the watch ID, `created` flag and event count of a WatchResponse, but decodes no events. At hundreds of
 * thousands of events per second, a full decode would make the generator the bottleneck. Fields (etcd's rpc.proto): 2
 * watch_id, 3 created, 11 events.
 */

/** Result of `scanWatchResponse`: one object, overwritten by the next call. */
export interface WatchScan {
  watchId: number;
  created: boolean;
  events: number;
}

const scan: WatchScan = { watchId: 0, created: false, events: 0 };
const wireVarint = 0;
const wireBytes = 2;
let position = 0;

/**
 * Returns the watch ID, `created` flag and event count of an encoded WatchResponse. Throws on an unexpected wire type.
 */
export function scanWatchResponse(message: Uint8Array): Readonly<WatchScan> {
  scan.watchId = 0;
  scan.created = false;
  scan.events = 0;
  position = 0;
  while (position < message.length) {
    const tag = varint(message);
    const field = tag >>> 3;
    const content = varint(message);
    if ((tag & 7) === wireBytes) {
      position += content;
      if (field === 11) scan.events++;
    } else if ((tag & 7) !== wireVarint) throw new Error(`not a WatchResponse: field type ${tag & 7}`);
    else if (field === 2) scan.watchId = content;
    else if (field === 3) scan.created = content !== 0;
  }
  return scan;
}

/**
 * Reads the varint at `position`. It is exact up to 2^53, which is enough, because watch IDs are small and revisions
 * are ignored.
 */
function varint(message: Uint8Array): number {
  let value = 0;
  let scale = 1;
  for (;;) {
    const byte = message[position++] ?? 0;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return value;
    scale *= 128;
  }
}
