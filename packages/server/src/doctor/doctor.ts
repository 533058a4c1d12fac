/**
 * Collects the facts for a diagnosis: this member's report, and those of the others over the peer port. It changes no data, needs no
 * quorum, and every wait is bounded. Only `examine`, which requires the role root, writes to the log; a peer's request does not.
 */
import { AlarmAction, AlarmRequest, AlarmType, doctorpb } from "@etcd-ts/proto";
import { alarmName } from "../alarm/index.ts";
import { requestStatus } from "../joining/index.ts";
import { waitMs, within } from "../lib/wait.ts";
import { type Member, memberPaths, type Service } from "../member/index.ts";
import type { ReadonlyMember } from "../membership/index.ts";
import type { PeerClient, PeerRequest, PeerResponse } from "../ports/index.ts";
import { type CheckName, catchUpMsMax, reportMsMax } from "./finding.ts";

const reportPath = "/raft/doctor";
const pollMs = 20;
/** Leaves time to send the report. */
const checkMsMax = reportMsMax - 1_000;
const waitingMsMax = 1_000;

/** Listing the alarms goes through the log of every etcd release, changes nothing, and is allowed whichever alarm is active. */
const probeRequest = AlarmRequest.encode(AlarmRequest.create({ action: AlarmAction.GET }));

/** The metadata key by which a login accepts a token for the diagnosis alone, if no ordinary token commits within `waitMs`. */
export const diagnosticLogin = { key: "etcd-ts-diagnostic-login", waitMs: 2_000 } as const;

type Facts = Partial<doctorpb.MemberReport>;

/** Examines the cluster of one member. */
export class Doctor implements Service {
  readonly #member: Member;
  readonly #peerClient: PeerClient | undefined;
  readonly #facts: (() => Facts)[] = [];
  readonly #checks = new Map<CheckName, () => Promise<Facts>>();
  #runId: bigint | undefined;

  constructor(member: Member, peerClient?: PeerClient) {
    this.#peerClient = peerClient;
    this.#member = member;
  }

  /** Adds a source of the report's fields that come from the configuration or from an optional feature. Problems add up. */
  addFacts(facts: () => Facts): void {
    this.#facts.push(facts);
  }

  /** Adds a source of fields that must do I/O for each report. If it fails or is late, the report lists the check as unchecked. */
  addCheck(name: CheckName, check: () => Promise<Facts>): void {
    this.#checks.set(name, check);
  }

  /** Resolves with the facts about every member, ordered by name. Never rejects because of a member that is down. */
  async examine(): Promise<doctorpb.Examination> {
    const { membership, ports } = this.#member;
    const startedMs = Math.floor(ports.clock.wallMs());

    // First, so that each report shows whether the member has stored the entry.
    const commit = await this.#probeCommit();

    const sorted = membership.members.toSorted((a, b) => (a.name < b.name ? -1 : Number(a.name > b.name)));
    const members = await Promise.all(sorted.map((one) => this.#examineMember(one)));
    return { startedMs, finishedMs: Math.ceil(ports.clock.wallMs()), members, commit };
  }

  async #probeCommit(): Promise<doctorpb.CommitProbe> {
    const member = this.#member;
    if (member.cluster.leaders.isMissing && member.leaderId === 0n) return { error: "no leader" };

    const outcome = new Promise<string>((resolve) =>
      member.propose("alarm", probeRequest, (error) => resolve(error?.message ?? "")),
    );
    const error = await within(member.ports.clock, catchUpMsMax, outcome);
    return { error: error ?? `no commit within ${catchUpMsMax / 1_000} s` };
  }

  servePeer({ method, path }: PeerRequest): Promise<PeerResponse> | undefined {
    if (method !== "GET" || path !== reportPath) return undefined;
    const headers = { "Content-Type": "application/protobuf" };
    return this.#report().then((report) => ({ status: 200, headers, body: doctorpb.MemberReport.encode(report) }));
  }

  async #examineMember({
    id,
    name,
    peerUrls,
    clientUrls,
    isLearner,
  }: ReadonlyMember): Promise<doctorpb.ExaminedMember> {
    const { clock } = this.#member.ports;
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
      return { ...known, error: (error as Error).message || "no response", waiting: await this.#waitingAt(peerUrls) };
    }
  }

  /** Resolves with the reason why the server at these URLs waits for an operator, if it does. */
  async #waitingAt([url]: readonly string[]): Promise<doctorpb.Problem | undefined> {
    if (url === undefined || this.#peerClient === undefined) return undefined;

    const request = requestStatus(this.#peerClient, { url, requester: {} });
    const waiting = (await within(this.#member.ports.clock, waitingMsMax, request))?.status?.waiting;
    return waiting && { message: waiting.reason, command: waiting.command, loses: waiting.loses, isCritical: false };
  }

  #runChecks(): Promise<Facts[]> {
    const results = [...this.#checks].map(async ([name, check]) => {
      const facts = await within(this.#member.ports.clock, checkMsMax, check()).catch(() => undefined);
      return facts ?? { unchecked: [name] };
    });
    return Promise.all(results);
  }

  /** Resolves with undefined if the member runs, but has no report. */
  async #requestReport(id: bigint): Promise<doctorpb.MemberReport | undefined> {
    const { cluster, clusterId, network, ports } = this.#member;
    const request = { method: "GET", path: reportPath, body: new Uint8Array(0) } as const;
    const response = await within(ports.clock, reportMsMax, (cluster.relay ?? network).request!(id, request));
    if (response === undefined) throw new Error("no response on the peer port");
    if (response.status !== 200) {
      // Anything may listen at the address of a dead member.
      if (!cluster.connectionOf(id).isConnected) throw new Error("no peer connection");
      return undefined;
    }
    const report = doctorpb.MemberReport.decode(response.body);
    if (report.clusterId !== clusterId || report.memberId !== id)
      throw new Error(
        `its peer URL leads to member ${report.memberId.toString(16)} of cluster ${report.clusterId.toString(16)}`,
      );
    return report;
  }

  async #report(): Promise<doctorpb.MemberReport> {
    const member = this.#member;
    const { clock, disk } = member.ports;
    const startedMs = Math.ceil(clock.wallMs());

    const read = new Promise<boolean>((resolve) => member.linearizableRead((error) => resolve(error === undefined)));
    const [isCurrent = false, links, checked, freeDiskBytes = -1] = await Promise.all([
      within(clock, catchUpMsMax, read),
      this.#links(),
      this.#runChecks(),
      within(clock, catchUpMsMax, disk.freeBytes(memberPaths(member.options).member)).catch(() => undefined),
    ]);

    const { commit, applied } = member.raftStatus();
    const parts = [...checked, ...this.#facts.map((read) => read())];
    const facts: Facts = Object.assign({}, ...parts);
    this.#runId ??= member.ports.random.uint64();

    return doctorpb.MemberReport.create({
      dataDir: member.options.dataDir,
      walDir: member.options.walDir ?? "",
      ...facts,
      problems: parts.flatMap(({ problems }) => problems ?? []),
      runId: this.#runId,
      version: member.options.version,
      ownVersion: member.options.ownVersion ?? "",
      isReadOnly: member.isReadOnly,
      compactRevision: member.store.compactRevision,
      // While a member starts, its server has not added the facts yet.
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
        usedBytes: member.space.state.usedBytes,
        quotaBytes: member.quota.quotaBytes ?? 0,
        fileBytes: member.sizes.sizeBytes,
        freeDiskBytes: Math.min(freeDiskBytes, Number.MAX_SAFE_INTEGER),
      },
    });
  }

  /** On the leader, waits for the connected members to acknowledge what it has stored now. Under load, they are always a little behind. */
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
