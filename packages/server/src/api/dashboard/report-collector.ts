/**
 * Polls the other members for their reports while the dashboard is open. Each member is polled at most every 450 ms,
 * with one request in flight. A hung member keeps its connections open for seconds, but polling detects it because it
 * stops responding.
 */
import { within } from "../../lib/wait.ts";
import { requestSection } from "../../member/index.ts";
import type { Clock, PeerClient, PeerRequest } from "../../ports/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { dashboardSection, type MemberReport } from "./member-report.ts";

const pauseMs = 450;
/** Polling interval for members that respond without a report, as Go etcd does with a 404. */
const foreignPauseMs = 30_000;
/** Response time above which a member counts as unresponsive. Members normally respond within milliseconds. */
const silenceMs = 700;
/** Time for which the dashboard keeps showing a member's most recent report. */
const freshMs = 5_000;
/** How long the first dashboard request waits for the members' reports. */
const firstWaitMs = 250;

/** Sends requests to the dashboards of other members. */
export interface DashboardPeers extends PeerClient {
  /** Returns the addresses at which `ask` reaches a member. */
  addressesOf(member: ReadonlyMember): readonly string[];
}

interface PollState {
  /** Index, in the member's list of addresses, of the address to poll. */
  urlAt: number;
  askedMs: number;
  isWaiting: boolean;
  /** Whether the last request got no response. */
  hasFailed: boolean;
  /** When the member last responded in any way; undefined if it never has. */
  answeredMs: number | undefined;
  report: MemberReport | undefined;
}

const neverPolled: PollState = {
  urlAt: 0,
  askedMs: Number.NEGATIVE_INFINITY,
  isWaiting: false,
  hasFailed: false,
  answeredMs: undefined,
  report: undefined,
};

/** Holds the last report of every other member. */
export class ReportCollector {
  readonly #client: DashboardPeers;
  readonly #clock: Clock;
  readonly #clusterId: bigint;
  readonly #asked = new Map<bigint, PollState>();

  constructor({ client, clock, clusterId }: { client: DashboardPeers; clock: Clock; clusterId: bigint }) {
    this.#clusterId = clusterId;
    this.#client = client;
    this.#clock = clock;
  }

  /**
   * Polls each member whose poll is due. Does not wait for the responses, except briefly if a member is polled for the
   * first time.
   */
  async refresh(members: readonly ReadonlyMember[]): Promise<void> {
    const wanted = new Set(members.map(({ id }) => id));
    for (const id of this.#asked.keys()) if (!wanted.has(id)) this.#asked.delete(id);
    const first = members.filter(({ id }) => !this.#asked.has(id));
    const responses = members.map((member) => this.#ask(member));
    if (first.length === 0) return;
    await within(this.#clock, firstWaitMs, Promise.all(responses));
  }

  /** Returns whether a member that has responded before has stopped responding. */
  isSilent(id: bigint): boolean {
    const asked = this.#asked.get(id);
    if (asked?.answeredMs === undefined) return false;
    const waitedMs = this.#clock.nowMs() - asked.askedMs;
    return asked.isWaiting ? waitedMs > silenceMs : asked.hasFailed && waitedMs < freshMs;
  }

  /** Returns a member's last report, unless it is outdated. */
  reportOf(id: bigint): MemberReport | undefined {
    const asked = this.#asked.get(id);
    const isFresh = asked?.answeredMs !== undefined && this.#clock.nowMs() - asked.answeredMs < freshMs;
    return isFresh ? asked.report : undefined;
  }

  async #ask(member: ReadonlyMember): Promise<void> {
    const { id } = member;
    const addresses = this.#client.addressesOf(member);
    const asked = this.#asked.get(id) ?? { ...neverPolled };
    const url = addresses[asked.urlAt % addresses.length];
    const isForeign = !asked.hasFailed && asked.answeredMs !== undefined && asked.report === undefined;
    const nowMs = this.#clock.nowMs();
    if (url === undefined || asked.isWaiting || nowMs - asked.askedMs < (isForeign ? foreignPauseMs : pauseMs)) return;
    this.#asked.set(id, asked);
    asked.askedMs = nowMs;
    asked.isWaiting = true;

    const send = (request: PeerRequest) => this.#client.ask(url, request);
    const { state, value } = await requestSection(dashboardSection, { clusterId: this.#clusterId, memberId: id, send });

    asked.hasFailed = state === "failed";
    if (asked.hasFailed) {
      asked.urlAt++;
    } else {
      asked.report = value;
      asked.answeredMs = this.#clock.nowMs();
    }
    asked.isWaiting = false;
  }
}
