/**
 * Records who removed a member. The cause is a short text (the mark), stored both as the log entry's context and as the
 * value in the `members_removed` bucket. Go etcd and earlier releases read neither.
 */
import { decodeText, encodeText } from "@etcd-ts/proto";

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

/** Encodes a removal cause as the text to store. An unknown cause is encoded as etcd's plain `removed`. */
export function encodeRemovalCause(cause: RemovalCause | undefined): Uint8Array {
  return encodeText(cause === undefined ? "removed" : marks[cause]);
}

/** Decodes the output of `encodeRemovalCause`. Returns undefined if the bytes name no known cause. */
export function decodeRemovalCause(mark: Uint8Array | undefined): RemovalCause | undefined {
  const text = decodeText(mark);
  return removalCauses.find((cause) => marks[cause] === text);
}
