/** The event that a watch yields for each change of a key. */
import { type Event, EventType } from "@etcd-ts/proto";
import { Entry, type KeySpace } from "../kv/index.ts";

/** A put or a deletion of one key. The expiry of a lease produces delete events for its keys. */
export class WatchEvent {
  readonly type: "put" | "delete";
  /** The entry after the change. For a deletion, only the key and `modRevision` are set. */
  readonly entry: Entry;
  /** The entry before the change, if `wantsPrevious` was set and that revision is not compacted. */
  readonly previous: Entry | undefined;

  constructor({ type, kv, prevKv }: Event, keys: KeySpace) {
    this.type = type === EventType.DELETE ? "delete" : "put";
    this.entry = new Entry(kv!, keys);
    this.previous = prevKv === undefined ? undefined : new Entry(prevKv, keys);
  }

  /** The key, decoded as UTF-8 text. */
  get key(): string {
    return this.entry.key;
  }

  /** The new value as text; empty when the key was deleted. */
  get value(): string {
    return this.entry.value;
  }

  /** Revision of the change. Changes of one transaction share it. */
  get revision(): number {
    return this.entry.modRevision;
  }

  /** Whether this put created the key. */
  get isCreated(): boolean {
    return this.type === "put" && this.entry.version === 1;
  }
}
