/** Steps of the v2 API: plain data, as in step.ts. Values and indexes to compare with are known only when a step runs. */

/** The condition of a request: the client's last seen state of the key, or a state that never existed. */
export type V2Compare = "none" | "seenValue" | "seenIndex" | "seenBoth" | "wrongValue" | "wrongIndex";

/** A request on a key. */
export interface V2CallSpec {
  readonly kind: "v2";
  readonly what: "set" | "create" | "createInOrder" | "update" | "delete" | "read";
  readonly key: string;
  /** The value to write, which is unique to the step. Empty for directories, deletes, refreshes and reads. */
  readonly value: string;
  readonly compare: V2Compare;
  readonly dir: boolean;
  readonly ttl: number | undefined;
  readonly refresh: boolean;
  readonly recursive: boolean;
  readonly quorum: boolean;
  readonly noValueOnSuccess: boolean;
}

/** A watch that is reopened when it ends. A long poll resumes from its last index. */
export interface V2WatchSpec {
  readonly kind: "v2watch";
  readonly key: string;
  readonly recursive: boolean;
  readonly stream: boolean;
  /** The `waitIndex`, as a distance back from the newest index that clients have seen. Undefined waits for the next change. */
  readonly back: number | undefined;
}

/** A burst of writes that overflows the event history. */
export interface V2FloodSpec {
  readonly kind: "v2flood";
  readonly count: number;
}
