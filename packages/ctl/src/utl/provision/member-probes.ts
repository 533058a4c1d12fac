/**
 * Asks the running members what they use, by connecting to both of their ports. The probes present short-lived
 * certificates that exist only in memory and name no user.
 */
import { type TlsReport, tlsReportPath } from "@etcd-ts/server";
import type { Credentials, ProbeResult } from "../../ports/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { dayMs, periodOf, readCa } from "./cluster-cas.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import { type CaKind, knownGenerations, type Member, membersOf } from "./cluster-record.ts";
import { clientUrlOf, peerUrlOf } from "./hosts.ts";

/** An entry of the cluster's member list. The name is empty if the member has never started. */
export interface ListedMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** The results of all probes of one member. */
export interface Sighting {
  readonly member: Member;
  /** The result of a request to each port. That of the peer port asked for the report. */
  readonly ports: Readonly<Record<CaKind, ProbeResult>>;
  readonly report: TlsReport | undefined;
  readonly memberList: readonly ListedMember[] | undefined;
}

/** Probes all members of the cluster record at once. A member that fails never causes a rejection. */
export function probeMembers(session: UtlSession, draft: ClusterDraft): Promise<Sighting[]> {
  const sightings = membersOf(draft.record).map(async (member) => {
    const [client, peer, listing] = await Promise.all([
      probe(session, { draft, kind: "client", url: `${clientUrlOf(member)}/version` }),
      probe(session, { draft, kind: "peer", url: `${peerUrlOf(member)}${tlsReportPath}` }),
      probe(session, { draft, kind: "peer", url: `${peerUrlOf(member)}/members` }),
    ]);
    return { member, ports: { client, peer }, report: reportIn(peer), memberList: memberListIn(listing) };
  });
  return Promise.all(sightings);
}

/** Requests a URL with a certificate of each CA in turn, because a member may lag behind a rotation. */
async function probe(
  { provisioning }: UtlSession,
  { draft, kind, url }: { draft: ClusterDraft; kind: CaKind; url: string },
): Promise<ProbeResult> {
  const cas = knownGenerations(draft.record).map((generation) => readCa(draft, { kind, generation }));
  const trusted = cas.map(({ cert }) => cert).join("");

  let result: ProbeResult = { ok: false, error: "there is no CA", isClosed: false };
  for (const ca of cas) {
    result = await provisioning.probe({ url, ca: trusted, ...(await probeCredentials(draft, ca)) });
    if (result.ok || !result.isClosed) break;
  }
  return result;
}

/** Returns a new client certificate of a CA that opens a connection, but does not log in. */
export async function probeCredentials(draft: ClusterDraft, ca: Credentials): Promise<Credentials> {
  const key = draft.pki.createKey();
  const request = {
    ...periodOf(draft, dayMs),
    key,
    // The first byte keeps the number positive.
    serial: `01${draft.pki.randomHex(16)}`,
    organization: draft.record.settings.name,
    name: "etcdutl cert",
    hasCommonName: false,
    // A peer port accepts a certificate without SANs from any address.
    hosts: [],
    usages: ["client"] as const,
  };
  return { key, cert: await draft.pki.issue(request, ca) };
}

/** Returns the member list in a response to `/members`, or undefined if it has none. */
export function memberListIn(result: ProbeResult): ListedMember[] | undefined {
  const listed = jsonIn(result) as { readonly name?: string; readonly peerURLs?: readonly string[] }[] | undefined;
  if (!Array.isArray(listed) || listed.length === 0) return undefined;
  return listed.map(({ name = "", peerURLs = [] }) => ({ name, peerUrls: peerURLs }));
}

/** Returns the names, or else the peer URLs, of the listed members that the cluster record lacks. */
export function strangersIn({ record }: ClusterDraft, listed: readonly ListedMember[]): string[] {
  const known = new Set(membersOf(record).flatMap((member) => [member.name, peerUrlOf(member)]));
  return listed.map(({ name, peerUrls }) => name || peerUrls.join(",")).filter((name) => !known.has(name));
}

function reportIn(result: ProbeResult): TlsReport | undefined {
  const report = jsonIn(result) as TlsReport | null | undefined;
  return Array.isArray(report?.peer?.revoked) ? report : undefined;
}

function jsonIn(result: ProbeResult): unknown {
  try {
    return result.ok && result.status === 200 ? JSON.parse(result.text) : undefined;
  } catch {
    return undefined;
  }
}
