/**
 * Collects the facts for `etcdctl doctor`. One member that has the Doctor service reports on all others over the peer port, so one
 * reachable endpoint is enough. The members that it has no report of are probed at their client URLs.
 */
import { EtcdError, services } from "@etcd-ts/client";
import { doctorpb, grpcCodes, type StatusResponse } from "@etcd-ts/proto";
import { examinationMsMax } from "@etcd-ts/server";
import { errorText } from "../error-text.ts";
import type { Session } from "../session.ts";
import { probeMember } from "./probe-member.ts";

/** The cluster could not be examined at all. */
export class NoExaminationError extends Error {
  override readonly name = "NoExaminationError";
  /** `unknown` if the fault is the caller's, such as a wrong password. */
  readonly status: "critical" | "unknown";

  constructor(status: "critical" | "unknown", message: string) {
    super(message);
    this.status = status;
  }
}

/** An endpoint's response to Status. */
interface Contact {
  readonly endpoint: string;
  readonly status?: StatusResponse;
  readonly error?: unknown;
}

const callersFaults: readonly number[] = [
  grpcCodes.invalidArgument,
  grpcCodes.unauthenticated,
  grpcCodes.permissionDenied,
];

/** Resolves with the facts about every member. Rejects with `NoExaminationError` if the endpoints lead to no cluster, or to several. */
export async function examineCluster(session: Session): Promise<doctorpb.Examination> {
  const { shell } = session;
  const contacts = new Contacts(session);
  const given = await contacts.of((await session.cluster()).endpoints);
  const clusterId = clusterIdOf(given);
  const inCluster = (list: readonly Contact[]) => list.filter(({ status }) => status?.header?.clusterId === clusterId);
  let examined = await examineAt(session, inCluster(given));
  if (examined === undefined) {
    const members = await listMembers(session, inCluster(given));
    const others = await contacts.of(members.flatMap(({ clientUrls }) => clientUrls));
    const examination = { members, startedMs: shell.nowMs(), finishedMs: shell.nowMs() };
    examined = (await examineAt(session, inCluster(others))) ?? { examination, ahead: { minMs: 0, maxMs: 0 } };
  }
  const { examination, ahead } = examined;
  const commitIndex = Math.max(...inCluster(given).map(({ status }) => status?.raftIndex ?? 0));
  const complete = async (member: doctorpb.ExaminedMember): Promise<doctorpb.ExaminedMember> => {
    if (member.report !== undefined) return member;
    const find = (list: readonly Contact[]) =>
      inCluster(list).find(({ status }) => status?.header?.memberId === member.id);
    const advertised = find(given) === undefined ? await contacts.of(member.clientUrls) : [];
    const { endpoint, status } = find([...given, ...advertised]) ?? {};
    if (endpoint === undefined || status === undefined) {
      // A member that responds on its peer port is up, even if its client URLs are of no use from here.
      const isKnown = examination.members.some(({ report }) => report !== undefined);
      return isKnown ? member : { ...member, error: reasonOf(advertised[0]) };
    }
    const { report, clock } = await probeMember(session, { member, endpoint, status, commitIndex });
    const offset = clock && { minMs: clock.minMs - ahead.maxMs, maxMs: clock.maxMs - ahead.minMs };
    return { ...member, error: "", report, clock: offset };
  };
  return { ...examination, members: await Promise.all(examination.members.map(complete)) };
}

/** Calls Status once at each endpoint, so that one that is down costs only one timeout. */
class Contacts {
  readonly #session: Session;
  readonly #contacts = new Map<string, Promise<Contact>>();

  constructor(session: Session) {
    this.#session = session;
  }

  async of(endpoints: readonly string[]): Promise<Contact[]> {
    const client = await this.#session.client();
    const { timeoutMs } = this.#session;
    const call = async (endpoint: string): Promise<Contact> => {
      try {
        return { endpoint, status: await client.call(services.Maintenance.Status, {}, { endpoint, timeoutMs }) };
      } catch (error) {
        return { endpoint, error };
      }
    };
    for (const endpoint of endpoints) if (!this.#contacts.has(endpoint)) this.#contacts.set(endpoint, call(endpoint));
    return Promise.all(endpoints.map((endpoint) => this.#contacts.get(endpoint)!));
  }
}

function clusterIdOf(given: readonly Contact[]): bigint {
  const found = given.flatMap(({ endpoint, status }) => (status?.header ? [{ endpoint, ...status.header }] : []));
  if (found[0] === undefined) {
    const refused = given.find(({ error }) => error instanceof EtcdError && callersFaults.includes(error.grpc));
    if (refused !== undefined)
      throw new NoExaminationError("unknown", `The request was refused (${reasonOf(refused)}). Check --user.`);
    const reasons = given.map((contact) => `${contact.endpoint}: ${reasonOf(contact)}`).join("; ");
    const advice = "Check that the members run and have a quorum, which a login needs, and check their certificates.";
    throw new NoExaminationError("critical", `No endpoint responds (${reasons}). ${advice}`);
  }
  if (new Set(found.map(({ clusterId }) => clusterId)).size === 1) return found[0].clusterId;
  const clusters = found.map(({ endpoint, clusterId }) => `${endpoint}: ${clusterId.toString(16)}`).join("; ");
  const advice = "Stop the members of the wrong cluster, or correct --endpoints.";
  throw new NoExaminationError("critical", `The endpoints belong to different clusters (${clusters}). ${advice}`);
}

/** Returns the first examination that a member gives, and how far that member's clock is ahead of the local one. */
async function examineAt(session: Session, contacts: readonly Contact[]) {
  const client = await session.client();
  const timeoutMs = examinationMsMax + session.timeoutMs;
  // A member that is cut off from the leader knows the least.
  const rank = ({ status }: Contact) => (status?.leader === status?.header?.memberId ? 0 : status?.leader ? 1 : 2);
  for (const { endpoint } of contacts.toSorted((a, b) => rank(a) - rank(b))) {
    const sentMs = session.shell.nowMs();
    const examination = await client.call(services.Doctor.Examine, {}, { endpoint, timeoutMs }).catch(() => undefined);
    if (examination === undefined) continue;
    const ahead = { minMs: examination.finishedMs - session.shell.nowMs(), maxMs: examination.startedMs - sentMs };
    return { examination, ahead };
  }
  return undefined;
}

async function listMembers(session: Session, contacts: readonly Contact[]): Promise<doctorpb.ExaminedMember[]> {
  const client = await session.client();
  let failure: unknown;
  for (const { endpoint, status } of contacts) {
    // A follower may not have applied the latest membership change. Without a quorum, only its own list can be had.
    for (const linearizable of status?.leader === 0n ? [false] : [true, false]) {
      try {
        const options = { endpoint, timeoutMs: session.timeoutMs };
        const { members } = await client.call(services.Cluster.MemberList, { linearizable }, options);
        return members.map((one) => doctorpb.ExaminedMember.create(one)).sort((a, b) => a.name.localeCompare(b.name));
      } catch (error) {
        failure = error;
      }
    }
  }
  throw new NoExaminationError("unknown", `The members cannot be listed (${errorText(failure)}).`);
}

function reasonOf(contact: Contact | undefined): string {
  if (contact === undefined) return "it has no client URL";
  if (contact.status !== undefined) return `another member responds at ${contact.endpoint}`;
  const { error } = contact;
  return error instanceof EtcdError && error.cause instanceof EtcdError ? error.cause.message : errorText(error);
}
