/** Merges the reports of several endpoints into the single view of the cluster that the checks read. */
import { doctorpb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { reporting } from "./finding.ts";

type Member = doctorpb.ExaminedMember;

/** The part of an examination that a diagnosis needs. */
export type Examined = Pick<doctorpb.Examination, "members" | "finishedMs"> & Partial<doctorpb.Examination>;

/** The result of requesting the doctor's report from one endpoint. */
export interface EndpointResult {
  readonly endpoint: string;
  /** Why the endpoint did not respond; absent if it did. */
  readonly error?: string | undefined;
  /**
   * Set if the endpoint did not respond because its server is waiting for an operator: the problem that the operator
   * must resolve.
   */
  readonly waiting?: doctorpb.Problem | undefined;
  /** Set if the server is part of an automatic restore: the step that it has reached. */
  readonly progress?: string | undefined;
  /** Set if that server waits with a quarantined data directory. */
  readonly quarantine?: doctorpb.Quarantine | undefined;
  readonly clusterId?: bigint | undefined;
  readonly memberId?: bigint | undefined;
  /** The cluster as the member at this endpoint sees it. */
  readonly examination?: Examined | undefined;
}

/** The facts about one cluster, from all endpoints. */
export interface ClusterView {
  readonly members: readonly Member[];
  readonly results: readonly EndpointResult[];
  /** Whether a log entry committed through any endpoint; undefined if no endpoint could run that probe. */
  readonly commits: boolean | undefined;
  readonly nowMs: number;
}

/**
 * Returns the view of the most up-to-date endpoint, merged with the others. At least one result must have an
 * examination.
 */
export function viewOf(results: readonly EndpointResult[]): ClusterView {
  const examinations = results.flatMap(({ examination }) => examination ?? []);
  const [best] = examinations.toSorted(byKnowledge);
  assert(best !== undefined, "a diagnosis needs an examination");

  const members = best.members.map((member) => withOwnWord(member, results));
  const probes = examinations.flatMap(({ commit }) => commit ?? []);
  const commits = probes.length === 0 ? undefined : probes.some(({ error }) => error === "");
  return { members, results, commits, nowMs: best.finishedMs };
}

/** Returns the operator-supplied endpoint at which a member responded, if there is one. */
export function givenEndpointOf({ results }: ClusterView, { id }: Member): string | undefined {
  return results.find(({ memberId, error }) => memberId === id && error === undefined)?.endpoint;
}

/**
 * Returns the endpoints for a command to one member: the operator-supplied one that worked, or else its first client
 * URL.
 */
export function endpointsOf(view: ClusterView, member: Member): string[] {
  const given = givenEndpointOf(view, member);
  return given === undefined ? member.clientUrls.slice(0, 1) : [given];
}

/**
 * A comparator that puts examinations whose probe entry committed first, because a member that is cut off from the
 * leader may have an outdated member list.
 */
function byKnowledge(left: Examined, right: Examined): number {
  const commits = ({ commit }: Examined) => Number(commit?.error === "");
  return commits(right) - commits(left) || reporting(right.members).length - reporting(left.members).length;
}

/**
 * Returns `member` updated with what its own endpoint reported: that the member is running, and which peers did not
 * respond to it.
 */
function withOwnWord(member: Member, results: readonly EndpointResult[]): Member {
  const seen = results.find(({ memberId }) => memberId === member.id)?.examination?.members ?? [];
  const own = seen.find(({ id }) => id === member.id)?.report;

  const report = member.report ?? own;
  if (report === undefined) return member;

  // Report a peer that did not respond as disconnected, because a connection that silently drops packets counts as
  // established until it times out.
  const silent = seen.filter(({ error }) => error !== "").map(({ id }) => doctorpb.PeerLink.create({ id }));
  return { ...member, error: "", report: { ...report, links: [...report.links, ...silent] } };
}
