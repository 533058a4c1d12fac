/**
 * Keeps this server's row in the database alive, and tracks the other live servers. A row expires on the database's
 * clock, so servers never compare their own clocks. When the leader's row has expired, or says that the leader has lost
 * contact with the journal, every server that has caught up claims the next term, and the first claim to commit wins.
 *
 * An idle server renews its row with the pulses that also probe the journal. Heartbeats, which wait for neither the
 * journal's lock nor a standby, resume when a pulse is late, and when the leader may be about to fail.
 *
 * A server also announces in the journal that it has become ready or is leaving, so that a linearizable member list is
 * current.
 */

import { decodeDocument, encodeText } from "@etcd-ts/proto";
import type { MemberCore } from "../../member/index.ts";
import type { Timer } from "../../ports/index.ts";
import { kindsOf } from "../../state/apply/index.ts";
import { formatId } from "../../state/membership/index.ts";
import {
  type JournalDatabase,
  JournalError,
  JournalUnavailableError,
  type LiveRecord,
  type Pulse,
} from "./database.ts";
import type { JournalLog } from "./journal-log.ts";
import type { LiveMembership } from "./live-membership.ts";
import { pulseValidityMs } from "./liveness.ts";

/** The number of heartbeats per TTL of a server's database row. */
const heartbeatsPerTtl = 8;

/** The description that a server publishes in its database row, as JSON. A newer release may add fields. */
export interface ServerInfo {
  readonly name: string;
  /** The server's client URLs; undefined until it has caught up. A server without them is not listed as a member. */
  readonly clientUrls?: readonly string[] | undefined;
  /**
   * True while the server cannot lead: either it is catching up, or it can send heartbeats but its journal reads or its
   * store are failing.
   */
  readonly isBehind?: boolean;
  /** True while the server's reads or commits are overdue, so that it may soon be behind. */
  readonly isLate?: boolean;
  /** The time for which a heartbeat keeps the server's row alive. */
  readonly ttlMs?: number;
  /** True in the announcement with which the server reports a step of the database's clock. */
  readonly hasClockStepped?: boolean;
  readonly version: string;
  /** The kinds of extension entries that the server can apply. */
  readonly extensions: readonly string[];
  /** Always true. A server of 1.6 would fall back to older protocols without these two; older ones lack the second. */
  readonly knowsTokenDigests?: boolean;
  readonly hintsUnlessBusy?: boolean;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly dbBytes: number;
  readonly dbInUseBytes: number;
}

/** Dependencies and callbacks of `LiveServers`. */
export interface LiveServersParts {
  readonly core: MemberCore;
  readonly database: JournalDatabase;
  readonly journal: JournalLog;
  readonly membership: LiveMembership;
  readonly session: bigint;
  readonly ttlMs: number;
  announce(body: Uint8Array): void;
  /** Called when another server reports a step of the database's clock. */
  onClockStep(): void;
}

/** The live servers of a journal, as of this server's last heartbeat and the announcements since. */
export class LiveServers {
  readonly #parts: LiveServersParts;
  #others = new Map<bigint, ServerInfo>();
  #clientUrls: readonly string[] | undefined;
  #announcementCount = 0;
  /** Counts the starts and ends of heartbeats, so it is odd while one is in progress. */
  #beatPhase = 0;
  /**
   * The time of this process's last heartbeat with `takesOver`; undefined if the next heartbeat must take over the row.
   */
  #tookOverMs: number | undefined;
  /** A live server of a release before 1.6, and the time by which its row would have expired had it been killed. */
  #outdated: { readonly problem: string; readonly expiryMs: number } | undefined;
  #isStopped = false;
  #timer: Timer | undefined;
  #beating: Promise<boolean> = Promise.resolve(false);

  constructor(parts: LiveServersParts) {
    this.#parts = parts;
    this.#updateMembership();
  }

  /** The other live servers, including those that are still catching up. */
  get others(): ReadonlyMap<bigint, ServerInfo> {
    return this.#others;
  }

  /**
   * Sends a heartbeat once any heartbeat in progress has finished, and then continues periodically. Resolves with
   * whether this heartbeat succeeded.
   */
  beat(): Promise<boolean> {
    this.#beating = this.#beating.then(() => this.#beatOnce());
    return this.#beating;
  }

  /**
   * Sends a pulse in place of the next heartbeats. Returns undefined unless this server is a member and has a leader.
   */
  pulse(): Promise<Pulse> | undefined {
    const { core, database, journal, session, ttlMs } = this.#parts;
    if (this.#isStopped || this.#clientUrls === undefined || journal.leader.id === 0n) return undefined;

    const announcementCount = this.#announcementCount;
    const beatPhase = this.#beatPhase;
    const heartbeat = { id: core.local.memberId, session, info: JSON.stringify(this.#self()), ttlMs };
    return database.pulse(heartbeat).then((pulse) => {
      // A heartbeat or an announcement during the pulse may have brought newer rows.
      const isNewest = announcementCount === this.#announcementCount && beatPhase === this.#beatPhase;
      if (isNewest && beatPhase % 2 === 0 && !this.#isStopped) this.#onPulse(pulse);
      return pulse;
    });
  }

  /**
   * Lists this server as a member. Resolves with false if the database was unavailable, or a server of a release before
   * 1.6 is listed. If that server proves to be running, this one fails.
   */
  async publish(clientUrls: readonly string[]): Promise<boolean> {
    this.#clientUrls = clientUrls;
    if (!(await this.beat())) return false;

    if (this.#outdated !== undefined) {
      const { ports, events } = this.#parts.core.local;
      const { problem, expiryMs } = this.#outdated;
      if (ports.clock.nowMs() > expiryMs) events.failed.emit(new JournalError(problem));
      return false;
    }

    this.#parts.announce(encodeText(JSON.stringify(this.#self())));
    return true;
  }

  /** Reports a step of the database's clock to the servers that have started too late to notice it. */
  announceClockStep(): void {
    if (this.#isStopped) return;
    this.#parts.announce(encodeText(JSON.stringify({ ...this.#self(), hasClockStepped: true })));
  }

  /** Stops the heartbeats. This server's database row then expires. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Stops the heartbeats, deletes this server's row, and announces that this server is leaving. */
  async leave(): Promise<void> {
    const { core, database, session, announce } = this.#parts;
    const { memberId } = core.local;
    this.stop();
    await this.#beating;
    // Ignore a failure to delete this server's row, because the row then expires by itself.
    await database.removeServers({ id: memberId, session }).catch(() => {});
    announce(new Uint8Array(0));
  }

  /** Handles an announcement from a server. `body` is its `ServerInfo` as JSON, or empty if the server is leaving. */
  onAnnouncement(from: bigint, body: Uint8Array): void {
    if (from === this.#parts.core.local.memberId) return;
    this.#announcementCount++;
    if (body.length === 0) this.#others.delete(from);
    else this.#others.set(from, JSON.parse(decodeDocument(body)) as ServerInfo);
    this.#updateMembership();

    if (this.#others.get(from)?.hasClockStepped) this.#parts.onClockStep();
    if (body.length === 0 && from === this.#parts.journal.leader.id) void this.beat();
  }

  /**
   * Postpones the next heartbeat if the leader is healthy, and otherwise sends it now: only heartbeats lead to a claim.
   */
  #onPulse({ others }: Pulse): void {
    const { core, journal, ttlMs } = this.#parts;
    // After a step back, only a heartbeat corrects this server's row, because a pulse never shortens its life.
    if (others === undefined || this.#isAfterClockStep) return void this.beat();

    this.#others = infosOf(others);
    this.#updateMembership();

    const { id, isSelf } = journal.leader;
    const leftMs = others.find((row) => row.id === id && this.#others.has(id))?.leftMs ?? 0;
    const { isBehind = false, isLate = false } = this.#others.get(id) ?? {};
    if (isSelf || (leftMs > ttlMs / 2 && !isBehind && !isLate)) this.#beatAfter(pulseValidityMs(core.local.options));
    else void this.beat();
  }

  /** Whether the database's clock has stepped so recently that live servers may not have renewed their rows yet. */
  get #isAfterClockStep(): boolean {
    const { database, ttlMs } = this.#parts;
    return (database.sinceClockStepMs ?? ttlMs) < ttlMs;
  }

  #beatAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#parts.core.local.ports.clock.setTimer(delayMs, () => void this.beat());
  }

  async #beatOnce(): Promise<boolean> {
    const { core, ttlMs, journal } = this.#parts;
    const { events } = core.local;
    if (this.#isStopped) return false;

    this.#timer?.cancel();
    this.#beatPhase++;
    try {
      await this.#exchange();
      return true;
    } catch (error) {
      if (this.#isStopped) return false;
      if (error instanceof JournalUnavailableError) journal.reportUnavailable(error);
      else events.failed.emit(error as Error);
      return false;
    } finally {
      this.#beatPhase++;
      if (!this.#isStopped) this.#beatAfter(ttlMs / heartbeatsPerTtl);
    }
  }

  async #exchange(): Promise<void> {
    const { database, journal, session, ttlMs } = this.#parts;
    const { clock } = this.#parts.core.local.ports;
    const { memberId: id } = this.#parts.core.local;
    const { term, id: leaderId, isCurrent } = journal.leader;
    const announcementCount = this.#announcementCount;
    const info = JSON.stringify(this.#self());
    const takesOver = this.#tookOverMs === undefined;
    const rows = await database.heartbeat({ id, session, info, ttlMs, takesOver });
    if (this.#isStopped) return;

    if (takesOver) this.#tookOverMs = clock.nowMs();
    if (rows === "taken") return this.#onTaken();

    const others = this.#isAfterClockStep ? new Map([...this.#others, ...infosOf(rows)]) : infosOf(rows);
    // Ignore the rows if an announcement arrived during the query, because they may be older than that announcement.
    if (announcementCount === this.#announcementCount) {
      this.#others = others;
      this.#updateMembership();
    }

    const hasLeader = leaderId === id || (others.has(leaderId) && others.get(leaderId)!.isBehind !== true);
    if (isCurrent && !hasLeader) journal.claim(term, id);
  }

  /**
   * Handles the case that another process has taken this server's ID. The process that was running first reclaims its
   * row, and the one that has only just taken the row over stops.
   */
  #onTaken(): Promise<void> {
    const { clock, log } = this.#parts.core.local.ports;
    const { core, ttlMs } = this.#parts;
    const { memberId } = core.local;
    const id = formatId(memberId);
    const problem = `another server has started with this server's ID ${id}, on a copy of its data directory`;
    if (clock.nowMs() - (this.#tookOverMs ?? 0) < ttlMs)
      throw new JournalError(`${problem}. Start each server with an empty data directory of its own`);

    log.warn(problem);
    this.#tookOverMs = undefined;
    return this.#exchange();
  }

  #self(): ServerInfo {
    const { core, journal, ttlMs } = this.#parts;
    return {
      ...describe(core),
      ttlMs,
      clientUrls: this.#clientUrls,
      isBehind: !journal.leader.isCurrent,
      isLate: journal.isLate,
    };
  }

  /** Reports an older server once. A server that is already serving goes on, so that the mistake causes no outage. */
  #noteOutdated(): void {
    const { clock, log } = this.#parts.core.local.ports;
    const older = [...this.#others.values()].find(({ hintsUnlessBusy }) => hintsUnlessBusy !== true);
    if (older === undefined) this.#outdated = undefined;
    else if (this.#outdated === undefined) {
      const problem =
        `server ${older.name} runs an etcd-ts older than 1.6: ` +
        "upgrade all servers to 1.6 first, or stop all and upgrade them together";
      this.#outdated = { problem, expiryMs: clock.nowMs() + 2 * (older.ttlMs ?? this.#parts.ttlMs) };
      log.error(problem);
    }
  }

  #updateMembership(): void {
    this.#noteOutdated();

    const { core, membership } = this.#parts;
    const { memberId } = core.local;
    const { log } = this.#parts.core.local.ports;
    const before = membership.members;
    const ready = [...this.#others].filter(([, { clientUrls }]) => clientUrls !== undefined);
    membership.setLive(
      [[memberId, this.#self()] as const, ...ready].map(([id, { name, clientUrls = [] }]) => {
        return { id, name, clientUrls, peerUrls: [], isLearner: false };
      }),
    );

    const { members } = membership;
    if (members !== before && members.length !== before.length && before.length > 0)
      log.info("live servers changed", { servers: members.map(({ id, name }) => `${name} (${formatId(id)})`) });
  }
}

/**
 * Returns the descriptions of the live servers. A row with far more time left than its TTL was last renewed before the
 * database's clock stepped back, and counts as expired.
 */
function infosOf(rows: readonly LiveRecord[]): Map<bigint, ServerInfo> {
  const infos = new Map<bigint, ServerInfo>();
  for (const row of rows) {
    const info = JSON.parse(row.info) as ServerInfo;
    if (info.ttlMs === undefined || row.leftMs <= 2 * info.ttlMs) infos.set(row.id, info);
  }
  return infos;
}

function describe(core: MemberCore): ServerInfo {
  const { ports, options } = core.local;
  return {
    name: options.name,
    version: options.version,
    extensions: kindsOf(ports.extensions),
    knowsTokenDigests: true,
    hintsUnlessBusy: true,
    appliedIndex: core.requests.appliedIndex,
    revision: core.state.store.currentRevision,
    dbBytes: core.state.backend.sizeBytes,
    dbInUseBytes: core.state.backend.sizeInUseBytes,
  };
}
