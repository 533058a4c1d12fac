/**
 * Collects the facts for `etcdctl doctor` at every given endpoint. A member that has the Doctor service reports on all
 * others over the peer port, so one endpoint is enough. Members that are missing from its report are probed at their
 * client URLs.
 */

import { EtcdError, services } from "@etcd-ts/client";
import { AlarmAction, doctorpb, wireErrors } from "@etcd-ts/proto";
import { catchUpMsMax, type EndpointResult, examinationMsMax, quarantineOf, waitingProblem } from "@etcd-ts/server";
import { type Contact, Contacts, isReached, type Reached, reasonOf } from "../contacts.ts";
import type { Session } from "../session.ts";
import { describeFailedLogins, isCallersFault } from "./login-failure.ts";
import { probeMember, timedPage } from "./probe-member.ts";

/** Thrown when the cluster cannot be examined at all. */
export class NoExaminationError extends Error {
  override readonly name = "NoExaminationError";
  /**
   * The status that `doctor` reports: `unknown` if the caller is at fault, as with a wrong password, and otherwise
   * `critical`.
   */
  readonly status: "critical" | "unknown";

  constructor(status: "critical" | "unknown", message: string) {
    super(message);
    this.status = status;
  }
}

/** The result of examining a cluster, and how far the examining member's clock is ahead of the local clock. */
interface Timed {
  readonly examination: doctorpb.Examination;
  readonly ahead: doctorpb.ClockOffset;
}

/**
 * Resolves with one result for each given endpoint. Rejects with `NoExaminationError` if members are running, but none
 * accepts the login.
 */
export async function examineEndpoints(session: Session): Promise<EndpointResult[]> {
  // Create the client first, so that invalid flags fail here and are not reported as an unreachable endpoint.
  await session.client();

  const contacts = new Contacts(session);
  const given = await contacts.of([...new Set((await session.cluster()).endpoints)]);
  if (!given.some(isReached)) await checkLogin(session, given);

  const examiner = new Examiner(session, { contacts, given });
  return Promise.all(given.map((contact) => examiner.resultAt(contact)));
}

/** Throws a NoExaminationError if a failed login is the reason why no endpoint has responded. */
async function checkLogin(session: Session, given: readonly Contact[]): Promise<void> {
  const refusal = given.map((contact) => (isReached(contact) ? undefined : contact.error)).find(isCallersFault);
  if (refusal !== undefined)
    throw new NoExaminationError("unknown", `The request was refused (${reasonOf(refusal)}). Check --user.`);
  if ((await session.cluster()).auth === undefined) return;

  const pages = await Promise.all(given.map(({ endpoint }) => timedPage(session, { endpoint, path: "/version" })));
  const running = given.flatMap((contact, at) => (pages[at]?.status === 200 && !isReached(contact) ? contact : []));
  if (running.length > 0) throw new NoExaminationError("critical", describeFailedLogins(running));
}

/**
 * Returns the reason why a server is waiting for an operator, and its quarantine, or the progress of its restore.
 * A waiting server does not serve gRPC, so this reads `/readyz`.
 */
async function waitingAt(
  session: Session,
  endpoint: string,
): Promise<Pick<EndpointResult, "waiting" | "quarantine" | "progress">> {
  const page = await timedPage(session, { endpoint, path: "/readyz" });
  if (page?.status !== 503) return {};

  try {
    const { waiting, progress } = JSON.parse(page.text) as { waiting?: unknown; progress?: unknown };
    if (typeof progress === "string") return { progress };
    return { waiting: waitingProblem(waiting), quarantine: quarantineOf(waiting) };
  } catch {
    // A member that is merely not ready responds with plain text, not JSON.
    return {};
  }
}

/** Examines the cluster behind each endpoint. */
class Examiner {
  readonly #session: Session;
  readonly #contacts: Contacts;
  readonly #given: readonly Contact[];

  constructor(session: Session, { contacts, given }: { contacts: Contacts; given: readonly Contact[] }) {
    this.#session = session;
    this.#contacts = contacts;
    this.#given = given;
  }

  /**
   * Resolves with the state of the cluster as seen from one endpoint. A member's failure is reported in the result, and
   * never causes a rejection.
   */
  async resultAt(contact: Contact): Promise<EndpointResult> {
    const { endpoint } = contact;
    if (!isReached(contact))
      return { endpoint, error: reasonOf(contact.error), ...(await waitingAt(this.#session, endpoint)) };

    const identity = {
      endpoint,
      clusterId: contact.status.header?.clusterId,
      memberId: contact.status.header?.memberId,
    };

    try {
      const own = await this.#examineAt(contact);
      const timed = own?.examination.commit === undefined ? await this.#examineOlder(contact) : own;

      const members = await Promise.all(
        timed.examination.members.map((one) => this.#complete(one, { contact, timed })),
      );
      return { ...identity, examination: { ...timed.examination, members } };
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code === "notSupportedForLearner") return identity;
      return { ...identity, error: `the members cannot be listed: ${reasonOf(error)}` };
    }
  }

  /**
   * Calls Doctor.Examine at an endpoint. Resolves with undefined if the call fails, for example because the member has
   * no Doctor service or the user lacks permission.
   */
  async #examineAt(contact: Reached): Promise<Timed | undefined> {
    const { shell } = this.#session;
    const timeoutMs = examinationMsMax + this.#session.timeoutMs;

    const sentMs = shell.nowMs();
    const examination = await contact.call(services.Doctor.Examine, {}, { timeoutMs }).catch(() => undefined);
    if (examination === undefined) return undefined;

    const ahead = { minMs: examination.finishedMs - shell.nowMs(), maxMs: examination.startedMs - sentMs };
    return { examination, ahead };
  }

  /**
   * Examines the cluster when Doctor.Examine returned no commit probe. Tests a commit from the client, and gets the
   * members from any reachable Doctor service, or else from MemberList.
   */
  async #examineOlder(contact: Reached): Promise<Timed> {
    const commit = await probeCommit(contact);
    const withCommit = ({ examination, ahead }: Timed) => ({ examination: { ...examination, commit }, ahead });

    const own = await this.#examineAt(contact);
    if (own !== undefined) return withCommit(own);

    const members = await listMembers(contact);
    const advertised = await this.#contacts.of(members.flatMap(({ clientUrls }) => clientUrls));
    for (const other of new Set(sameCluster(contact, [...this.#given, ...advertised]))) {
      const isOnSameSide = other !== contact && other.status.leader === contact.status.leader;
      const timed = isOnSameSide ? await this.#examineAt(other) : undefined;
      if (timed !== undefined) return withCommit(timed);
    }

    const nowMs = this.#session.shell.nowMs();
    return { examination: { members, commit, startedMs: nowMs, finishedMs: nowMs }, ahead: { minMs: 0, maxMs: 0 } };
  }

  /**
   * Returns the member with its report. If the examination has no report for the member, probes it through the standard
   * API.
   */
  async #complete(
    member: doctorpb.ExaminedMember,
    { contact, timed }: { readonly contact: Reached; readonly timed: Timed },
  ): Promise<doctorpb.ExaminedMember> {
    if (member.report !== undefined) return member;

    const find = (list: readonly Contact[]) =>
      sameCluster(contact, list).find(({ status }) => status.header?.memberId === member.id);
    const given = find([contact, ...this.#given]);
    // If the member is at another endpoint that the user gave, it is examined separately. Here, keep the error which
    // shows that its peer port did not respond.
    if (given !== undefined && given !== contact && member.error !== "") return member;

    const advertised = given === undefined ? await this.#contacts.of(member.clientUrls) : [];
    const target = given ?? find(advertised);
    if (target === undefined) {
      // If any member has a report, the peer ports were queried, so keep that result: a member that responds on its
      // peer port is up, even if its client URLs are unreachable from here.
      const isKnown = timed.examination.members.some(({ report }) => report !== undefined);
      return isKnown ? member : { ...member, error: absenceAt(advertised[0]) };
    }

    const commitIndex = contact.status.raftIndex;
    const { report, clock } = await probeMember(this.#session, { member, contact: target, commitIndex });
    const offset = clock && { minMs: clock.minMs - timed.ahead.maxMs, maxMs: clock.maxMs - timed.ahead.minMs };
    return { ...member, error: "", report, clock: offset };
  }
}

function sameCluster({ status }: Reached, contacts: readonly Contact[]): Reached[] {
  return contacts.filter(isReached).filter((other) => other.status.header?.clusterId === status.header?.clusterId);
}

/**
 * Tests whether the cluster can commit an entry, by listing the alarms, which goes through Raft. Resolves with
 * undefined if the member is a learner, or if the user may not make the call.
 */
async function probeCommit(contact: Reached): Promise<doctorpb.CommitProbe | undefined> {
  if (contact.status.isLearner) return undefined;

  try {
    await contact.call(services.Maintenance.Alarm, { action: AlarmAction.GET }, { timeoutMs: catchUpMsMax });
    return { error: "", isPaused: false };
  } catch (error) {
    // gRPC has no code for a pause, so the table of wire errors identifies it.
    const isPaused = (error as Error).message.startsWith(wireErrors.writesPaused.text);
    return isCallersFault(error) ? undefined : { error: reasonOf(error), isPaused };
  }
}

async function listMembers(contact: Reached): Promise<doctorpb.ExaminedMember[]> {
  const list = (linearizable: boolean) => contact.call(services.Cluster.MemberList, { linearizable });

  // Prefer a linearizable list, because a follower may not have applied the latest membership change. Without a quorum,
  // fall back to the member's local list.
  const { members } = await list(contact.status.leader !== 0n).catch(() => list(false));
  return members.map((one) => doctorpb.ExaminedMember.create(one)).sort((a, b) => a.name.localeCompare(b.name));
}

function absenceAt(contact: Contact | undefined): string {
  if (contact === undefined) return "it has no client URL";
  return isReached(contact) ? `another member responds at ${contact.endpoint}` : reasonOf(contact.error);
}
