/** The report that members give each other about their stores, on the peer port. Go etcd and older releases respond with 404. */
import { formatId } from "../../membership/index.ts";
import type { PeerNetwork, PeerResponse } from "../../ports/index.ts";

/** The peer endpoint that serves a `SpaceReport`. */
export const spaceReportPath = "/raft/space";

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

/** Encodes a space report as the response to a peer. */
export function serveSpaceReport(report: SpaceReport): PeerResponse {
  const body = new TextEncoder().encode(JSON.stringify(report));
  return { status: 200, headers: { "Content-Type": "application/json" }, body };
}

/** Requests a peer's space report. Never rejects. */
export async function requestSpaceReport(network: Pick<PeerNetwork, "request">, member: bigint): Promise<PeerSpace> {
  const id = formatId(member);
  try {
    const { status, body } = await network.request(member, {
      method: "GET",
      path: spaceReportPath,
      body: new Uint8Array(0),
    });
    if (status !== 200) return { id, report: status === 404 ? "unsupported" : "unreachable" };
    const { isDefragmenting, hasRoom } = JSON.parse(new TextDecoder().decode(body)) as Record<string, unknown>;
    return { id, report: { isDefragmenting: isDefragmenting === true, hasRoom: hasRoom === true } };
  } catch {
    return { id, report: "unreachable" };
  }
}
