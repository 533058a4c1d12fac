/** The event that a watch yields for each change of a key. */
import { type Event, EventType } from "@etcd-ts/proto";
import { Entry, type EntryJson, Inspectable, type KeySpace, ownGetters } from "../kv/index.ts";

/** A put or a deletion of one key. The expiry of a lease produces delete events for its keys. */
export class WatchEvent extends Inspectable {
  readonly type: "put" | "delete";
  /** The entry after the change. For a deletion, only the key and `modRevision` are set. */
  readonly entry: Entry;
  /** The entry before the change, if `wantsPrevious` was set, the key existed, and that revision is not compacted. */
  readonly previous: Entry | undefined;

  /** @internal */
  constructor({ type, kv, prevKv }: Event, keys: KeySpace) {
    super();
    exposeGetters(this);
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

  /** Returns the type and the entries, for `JSON.stringify` and `console.log`. */
  toJSON(): { type: "put" | "delete"; entry: EntryJson; previous?: EntryJson } {
    const { type, entry, previous } = this;
    return { type, entry: entry.toJSON(), ...(previous && { previous: previous.toJSON() }) };
  }
}

const exposeGetters = ownGetters(WatchEvent.prototype, ["key", "value", "revision", "isCreated"]);
