/** An open WAL segment, and the records that every segment begins with. */
import type { raftpb } from "@etcd-ts/proto";
import type { DiskFile } from "../../ports/index.ts";
import type { RecordEncoder } from "./record-encoder.ts";
import type { SegmentName } from "./segment-name.ts";

/** The open, locked file of a segment. */
export interface Segment {
  readonly file: DiskFile;
  readonly name: SegmentName;
}

/** Encodes a segment's initial records: the rolling checksum, the metadata and, unless it is empty, the hard state. */
export function encodeSegmentHead(
  encoder: RecordEncoder,
  head: { metadata: Uint8Array; hardState: raftpb.HardState },
): void {
  const { term, vote, commit } = head.hardState;
  encoder.chainedCrc();
  encoder.metadata(head.metadata);
  if (term !== 0 || vote !== 0n || commit !== 0) encoder.hardState(head.hardState);
}
