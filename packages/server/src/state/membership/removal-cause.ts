/**
 * Records who removed a member. The same mark is the context of the log entry and the value in `members_removed`; Go etcd and earlier
 * releases read neither.
 */

const marks = {
  /** A client called the membership API. */
  operator: "removed by an operator",
  /** A person or an orchestrator ran `etcd leave`. */
  leave: "removed by etcd leave",
  /** The leader found the member dead, or replaced it. */
  automatic: "removed automatically",
} as const;

/** The cause of a removal. Go etcd, earlier releases and quorum recoveries record none. */
export type RemovalCause = keyof typeof marks;

/** All the causes of a removal. */
export const removalCauses = Object.keys(marks) as readonly RemovalCause[];

/** Returns the mark of a cause, or etcd's plain one if the cause is unknown. */
export function encodeRemovalCause(cause: RemovalCause | undefined): Uint8Array {
  return new TextEncoder().encode(cause === undefined ? "removed" : marks[cause]);
}

/** Returns the cause that a mark names, or undefined for any other bytes. */
export function decodeRemovalCause(mark: Uint8Array | undefined): RemovalCause | undefined {
  const text = new TextDecoder().decode(mark);
  return removalCauses.find((cause) => marks[cause] === text);
}
