/** The section of the peer report about a member's store. */
import { formatId } from "../../state/membership/index.ts";
import { jsonSection, type ReportSection, type ReportTarget, requestSection } from "../cluster/peer-report.ts";

/** The defragmentation and quota state of one member's store. */
export interface SpaceReport {
  /** Whether the member is defragmenting, or is checking with its peers whether it may. */
  readonly isDefragmenting: boolean;
  /** Whether the store is far enough below the member's quota to accept writes again. */
  readonly hasRoom: boolean;
}

/** A peer's space report, or the reason why there is none. */
export interface PeerSpace {
  /** The member ID in hexadecimal. */
  readonly id: string;
  readonly report: SpaceReport | "unsupported" | "unreachable";
}

/** The section that holds a `SpaceReport`. */
export const spaceSection: ReportSection<SpaceReport> = {
  name: "space",
  codec: jsonSection(({ isDefragmenting, hasRoom }) => ({
    isDefragmenting: isDefragmenting === true,
    hasRoom: hasRoom === true,
  })),
};

/** Requests a peer's space report. Never rejects. */
export async function requestSpaceReport(target: ReportTarget): Promise<PeerSpace> {
  const { state, value } = await requestSection(spaceSection, target);
  return { id: formatId(target.memberId), report: value ?? (state === "unsupported" ? state : "unreachable") };
}
