/**
 * The schedule steps that use the v2 API. They are plain data, as in step.ts. The values and indexes to compare with
 * are known only when a step runs.
 */

/**
 * The compare condition of a v2 request: none, the key's value or index as the client last saw it, or a value or index
 * that never existed.
 */
export type V2Compare = "none" | "seenValue" | "seenIndex" | "seenBoth" | "wrongValue" | "wrongIndex";

/** A schedule step that sends a v2 request for one key. */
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
  /**
   * The `waitIndex`, as a distance back from the newest index that clients have seen. Undefined waits for the next
   * change.
   */
  readonly back: number | undefined;
}

/** A burst of writes. Several of them together overflow the event history. */
export interface V2FloodSpec {
  readonly kind: "v2flood";
  readonly count: number;
}
