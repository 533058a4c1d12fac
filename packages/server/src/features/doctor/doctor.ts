/**
 * Collects the facts for a diagnosis: this member's report, and those of the others over the peer port. It changes no
 * data, needs no quorum, and every wait is bounded. Only `examine`, which requires the role root, writes to the log; a
 * peer's request does not.
 */
import { AlarmType, doctorpb, EtcdError } from "@etcd-ts/proto";
import { byName } from "../../lib/by-name.ts";
import { waitMs, within } from "../../lib/wait.ts";
import { checkAuthor, commitNoOp, type Member, memberPaths } from "../../member/index.ts";
import type { PeerClient } from "../../ports/index.ts";
import { alarmName } from "../../state/alarm/index.ts";
import { formatId, type ReadonlyMember } from "../../state/membership/index.ts";
import { surveyPeers } from "../joining/index.ts";
import { type CheckName, catchUpMsMax, reportMsMax } from "./finding.ts";
import { quarantineOf, strandedProblem, waitingProblem } from "./waiting-problem.ts";

const doctorSection = { name: "doctor", codec: doctorpb.MemberReport };
const pollMs = 20;
/**
 * The timeout of a check. It is one second less than the timeout of the report, to leave time for sending the report.
 */
const checkMsMax = reportMsMax - 1_000;
const waitingMsMax = 1_000;

/**
 * `key` is the gRPC metadata key with which a login asks for a diagnosis-only token. That token is issued if the normal
 * login does not commit within `waitMs`.
 */
export const diagnosticLogin = { key: "etcd-ts-diagnostic-login", waitMs: 2_000 } as const;

type Facts = Partial<doctorpb.MemberReport>;

/** Runs the doctor's health checks on the cluster that a member belongs to. */
export class Doctor {
  readonly #member: Member;
  readonly #peerClient: PeerClient | undefined;
  readonly #facts: (() => Facts)[] = [];
  readonly #checks = new Map<CheckName, () => Promise<Facts>>();
  #runId: bigint | undefined;

  constructor(member: Member, peerClient?: PeerClient) {
    this.#peerClient = peerClient;
    this.#member = member;
    member.report.provide(doctorSection, () => this.#report());
  }

  /**
   * Adds a source of report fields, such as the configuration or an optional feature. The `problems` of all sources are
   * concatenated.
   */
  addFacts(facts: () => Facts): void {
    this.#facts.push(facts);
  }

  /**
   * Adds an asynchronous source of report fields. If it fails or times out, the report lists the check as unchecked.
   */
  addCheck(name: CheckName, check: () => Promise<Facts>): void {
    this.#checks.set(name, check);
  }

  /** Resolves with the facts about every member, ordered by name. Never rejects because of a member that is down. */
  async examine(): Promise<doctorpb.Examination> {
    const { membership, ports } = this.#member;
    const startedMs = Math.floor(ports.clock.wallMs());

    // Commit the probe entry first, so that each report shows whether its member has stored that entry.
    const commit = await this.#probeCommit();

    const sorted = membership.members.toSorted(byName);
    const members = await Promise.all(sorted.map((one) => this.#examineMember(one)));
    return { startedMs, finishedMs: Math.ceil(ports.clock.wallMs()), members, commit };
  }

  async #probeCommit(): Promise<doctorpb.CommitProbe> {
    const member = this.#member;
    if (member.cluster.leaders.isMissing && member.leaderId === 0n) return { error: "no leader", isPaused: false };

    const outcome = commitNoOp(member).then(
      () => null,
      (error: Error) => error,
    );
    const error = await within(member.ports.clock, catchUpMsMax, outcome);
    if (error === null) return { error: "", isPaused: false };

    const isPaused = error instanceof EtcdError && error.code === "writesPaused";
    return { error: error?.message ?? `no commit within ${catchUpMsMax / 1_000} s`, isPaused };
  }

  async #examineMember({
    id,
    name,
    peerUrls,
    clientUrls,
    isLearner,
  }: ReadonlyMember): Promise<doctorpb.ExaminedMember> {
    const { clock, log } = this.#member.ports;
    const known = doctorpb.ExaminedMember.create({
      id,
      name,
      isLearner,
      peerUrls: [...peerUrls],
      clientUrls: [...clientUrls],
    });

    const sentMs = Math.floor(clock.wallMs());
    try {
      const report = id === this.#member.memberId ? await this.#report() : await this.#requestReport(id);
      if (report === undefined) return known;
      const offset = { minMs: report.finishedMs - Math.ceil(clock.wallMs()), maxMs: report.startedMs - sentMs };
      return { ...known, report, clock: offset };
    } catch (error) {
      // Log the error, because the examination carries only its message, and the stack trace of a bug would otherwise
      // be lost.
      log.debug("doctor could not examine a member", { member: name, error });
      return { ...known, error: (error as Error).message || "no response", ...(await this.#waitingAt(peerUrls)) };
    }
  }

  /**
   * Resolves with the reason why the server at these URLs is waiting for an operator, and with its quarantine. Both are
   * unset if it is not waiting or does not respond.
   */
  async #waitingAt([url]: readonly string[]): Promise<Partial<doctorpb.ExaminedMember>> {
    if (url === undefined || this.#peerClient === undefined) return {};

    const request = surveyPeers(this.#peerClient, [url], { isDirect: true });
    const status = (await within(this.#member.ports.clock, waitingMsMax, request))?.[0]?.status;
    const isStranded = status?.state === "empty" && this.#member.leaderId === 0n;
    const waiting = waitingProblem(status?.waiting) ?? (isStranded ? strandedProblem : undefined);
    return { waiting, quarantine: quarantineOf(status?.waiting) };
  }

  #runChecks(): Promise<Facts[]> {
    const results = [...this.#checks].map(async ([name, check]) => {
      const facts = await within(this.#member.ports.clock, checkMsMax, check()).catch(() => undefined);
      return facts ?? { unchecked: [name] };
    });
    return Promise.all(results);
  }

  /**
   * Requests a member's report over the peer port. Resolves with undefined if the member is running but provides no
   * report.
   */
  async #requestReport(id: bigint): Promise<doctorpb.MemberReport | undefined> {
    const member = this.#member;
    const result = await within(member.ports.clock, reportMsMax, member.reportOf(id, doctorSection));
    if (result === undefined) throw new Error("no response on the peer port");
    if (result.state === "failed") throw new Error(result.error);

    // Verify who responded: any process may listen at the address of a dead member, and the older report route does not
    // check the responder.
    if (result.state === "reported") checkAuthor(result.value, { clusterId: member.clusterId, memberId: id });
    else if (!member.cluster.connectionOf(id).isConnected) throw new Error("no peer connection");
    return result.value;
  }

  async #report(): Promise<doctorpb.MemberReport> {
    const member = this.#member;
    const { clock, disk } = member.ports;
    const startedMs = Math.ceil(clock.wallMs());

    const [isCurrent = false, links, checked, freeDiskBytes = -1] = await Promise.all([
      within(clock, catchUpMsMax, this.#catchUp()),
      this.#links(),
      this.#runChecks(),
      within(clock, catchUpMsMax, disk.freeBytes(memberPaths(member.options).member)).catch(() => undefined),
    ]);

    const { commit, applied } = member.raftStatus();
    const parts = [...checked, ...this.#facts.map((read) => read())];
    const facts: Facts = Object.assign({}, ...parts);
    const generation = member.membership.generations.at(-1);
    const { usedBytes, historyBytes, cause } = member.space.state;
    this.#runId ??= member.ports.random.uint64();

    return doctorpb.MemberReport.create({
      dataDir: member.options.dataDir,
      walDir: member.options.walDir ?? "",
      ...facts,
      problems: [...parts.flatMap(({ problems }) => problems ?? []), ...catchUpProblems(member)],
      runId: this.#runId,
      version: member.options.version,
      ownVersion: member.options.ownVersion ?? "",
      generation: generation === undefined ? "" : formatId(generation.id),
      isReadOnly: member.isReadOnly,
      compactRevision: member.store.compactRevision,
      // While a member is starting, the server has not registered its sources of facts yet.
      unchecked: [
        ...(facts.settings === undefined ? ["backup", "certificates", "settings"] : []),
        ...checked.flatMap(({ unchecked }) => unchecked ?? []),
      ],
      clusterId: member.clusterId,
      memberId: member.memberId,
      startedMs,
      finishedMs: Math.floor(clock.wallMs()),
      leaderId: member.leaderId,
      isCurrent,
      commitIndex: commit,
      appliedIndex: applied,
      revision: member.store.currentRevision,
      links,
      alarms: member.alarms.get(AlarmType.NONE).map(({ memberId, alarm }) => ({ memberId, name: alarmName(alarm) })),
      fsyncMs: Math.round(member.cluster.fsyncMs?.() ?? 0),
      space: {
        usedBytes,
        quotaBytes: member.local.backendQuota.quotaBytes ?? 0,
        fileBytes: member.sizes.sizeBytes,
        freeDiskBytes: Math.min(freeDiskBytes, Number.MAX_SAFE_INTEGER),
        historyBytes,
        cause,
        compactsEarly: member.options.earlyCompaction === true,
        retentionLimitedBy: member.space.retentionLimitedBy ?? "",
      },
    });
  }

  /** Resolves with true once this member has applied all committed entries, and has them on its own disk. */
  async #catchUp(): Promise<boolean> {
    const member = this.#member;
    const error = await new Promise((resolve) => member.linearizableRead(resolve));
    if (error !== undefined) return false;

    const durable = member.log.replicatedLog.whenAppliedDurable?.();
    return durable?.then(() => true).catch(() => false) ?? true;
  }

  /**
   * Returns the state of the connection to each peer. A leader first waits for connected peers to store its last entry,
   * because they lag under load.
   */
  async #links(): Promise<doctorpb.PeerLink[]> {
    const member = this.#member;
    const { clock } = member.ports;
    const stored = Math.max(member.raftStatus().commit, member.cluster.heldIndexes().get(member.memberId) ?? 0);

    for (const endMs = clock.nowMs() + catchUpMsMax; ; await waitMs(clock, pollMs)) {
      const held = member.isLeader ? member.cluster.heldIndexes() : undefined;
      const links = member.membership.members
        .filter(({ id, peerUrls }) => id !== member.memberId && peerUrls.length > 0)
        .map(({ id }) => ({
          id,
          isConnected: member.cluster.connectionOf(id).isConnected,
          missingEntries: Math.max(0, stored - (held?.get(id) ?? stored)),
        }));
      const isWaiting = links.some(({ isConnected, missingEntries }) => isConnected && missingEntries > 0);
      if (!isWaiting || clock.nowMs() >= endMs) return links;
    }
  }
}

/** Returns a leader's reasons why its followers do not catch up. */
function catchUpProblems({ membership, cluster }: Member): doctorpb.Problem[] {
  return membership.members.flatMap(({ id, name }) => {
    const obstacle = cluster.catchUpObstacle?.(id);
    if (obstacle === undefined) return [];

    const message = `Its follower ${name || formatId(id)} cannot catch up: ${obstacle}.`;
    return doctorpb.Problem.create({ message, command: "etcdctl endpoint status --cluster -w table" });
  });
}
