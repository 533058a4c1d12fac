/**
 * Checks that v2 nodes expire neither early nor late. The member that receives a request computes the expiration from
 * its own wall clock. The leader proposes the expiry through the log, based on the leader's wall clock. Therefore:
 *
 * - a node's expiration is the receiving member's wall-clock time plus the requested TTL;
 * - no node expires before some wall clock has reached that time;
 * - once a leader has applied a request that it received after the expiration, and has led for half an election timeout
 *   more, neither its next request nor any request after that one finds the node.
 */
import { show } from "../v3/answers.ts";
import type { V2Call, V2EventJson, V2History, V2Sample } from "./v2-history.ts";
import { isLogged } from "./v2-log.ts";
import type { V2Model } from "./v2-model.ts";

/** The tolerance in time comparisons, because samples of wall clocks are rounded to whole milliseconds. */
const roundingMs = 2;
/** Maximum time that a leader may take to propose an expiry that is due: half an election timeout. */
const proposeMs = 500;
/** Maximum time for which a v2 node may outlive its expiration in a healthy cluster. */
const overdueMs = 2_000;

/** A period in which the samples show the same leader with the same clock offset. */
interface Reign {
  readonly key: string;
  readonly host: number;
  readonly offsetMs: number;
  readonly fromMs: number;
  toMs: number;
  /**
   * The writes and quorum reads that were sent and completed within this period of leadership, in the order in which
   * they were sent.
   */
  readonly calls: V2Call[];
}

/** Checks the TTLs of v2 nodes against the leaders' wall clocks. */
export class V2Times {
  readonly complaints: string[] = [];
  readonly #beginMs: number;
  readonly #reigns: Reign[] = [];
  readonly #reignOf = new Map<V2Call, Reign>();
  readonly #samples: readonly V2Sample[];
  /**
   * Map from a key and its expiration to the time at which that pair was first observed. For a slow write, this time
   * can be after the expiration.
   */
  readonly #givenMs = new Map<string, number>();
  /** The samples that set a new maximum for how far any host's wall clock is ahead. */
  readonly #ahead: { readonly ms: number; readonly offsetMs: number }[] = [];

  constructor(history: V2History) {
    this.#beginMs = history.beginMs;
    this.#samples = history.samples;
    for (const sample of history.samples) {
      const { offsetMs, ms } = sample;
      if (offsetMs > (this.#ahead.at(-1)?.offsetMs ?? 0)) this.#ahead.push({ ms, offsetMs });
    }
    this.#collectReigns();
    this.#assign(history);
  }

  /** Checks that the expiration of an event's node is the one that its request asked for. */
  checkGiven(event: V2EventJson, told: Told): void {
    const { node } = event;
    if (node?.expiration !== undefined) this.#givenMs.set(`${node.key} ${node.expiration}`, told.knownMs);
    const problem = endProblem(event, told);
    if (problem !== undefined) this.#complain(told.author, problem);
  }

  /** Checks that a node did not expire before its expiration time. */
  checkExpired({ node, prevNode }: V2EventJson, { index, knownMs }: { index: number; knownMs: number }): void {
    const endMs = Date.parse(prevNode?.expiration ?? "");
    if (Number.isNaN(endMs)) return void this.complaints.push(`v2: event ${index} ends ${node?.key}, which has no end`);
    const ahead = this.#ahead.filter(({ ms }) => ms <= knownMs + 100).at(-1)?.offsetMs ?? 0;
    const latestMs = this.#beginMs + knownMs + ahead;
    if (endMs > latestMs + roundingMs) {
      this.complaints.push(
        `v2: ${node?.key} ended ${endMs - latestMs} ms before its time, ${prevNode?.expiration}, at index ${index}`,
      );
    }
  }

  /** Checks that no write or quorum read finds a node whose expiry a leader should have proposed long before. */
  checkPresent(model: V2Model, call: V2Call): void {
    const reign = this.#reignOf.get(call);
    if (reign === undefined) return;
    const provenMs = this.#provenMs(reign, call);
    for (const [key, { expiration }] of model.nodes) {
      if (expiration === "") continue;
      const endMs = Date.parse(expiration) - this.#beginMs - reign.offsetMs;
      const givenMs = this.#givenMs.get(`${key} ${expiration}`) ?? 0;
      if (Math.max(endMs, givenMs, reign.fromMs) + roundingMs >= provenMs) continue;
      this.#complain(call, `${key} is still there ${call.calledMs - endMs} ms after its end, ${expiration}`);
    }
  }

  /**
   * Checks that no tree that was dumped while the cluster was free of faults contains a node that expired more than
   * `overdueMs` ago.
   */
  checkQuiet({ dumps }: V2History): void {
    for (const { calm, host, ms, root } of dumps) {
      if (!calm) continue;
      const behind = Math.min(
        0,
        ...this.#samples.filter((one) => one.ms > ms - 200 && one.ms <= ms).map((one) => one.offsetMs),
      );
      const latestMs = this.#beginMs + ms + behind - overdueMs;
      const text = show(root);
      for (const [, end] of text.matchAll(/"ExpireTime":"([^"]+)"/g)) {
        const endMs = Date.parse(end!);
        if (endMs > 0 && endMs < latestMs)
          this.complaints.push(`v2: member ${host} still holds at ${ms} ms what ended at ${end}`);
      }
    }
  }

  #collectReigns(): void {
    for (const { host, life, term, resumeCount, offsetMs, ms } of this.#leaders()) {
      // A paused leader cannot propose an expiry, and on resuming may append forwarded writes first. So `resumeCount`
      // is part of the key, and the leader's deadline for the expiry restarts after each pause.
      const key = `${host}/${life}/${term}/${resumeCount}/${offsetMs}`;
      const last = this.#reigns.at(-1);
      if (last?.key === key) last.toMs = ms;
      else this.#reigns.push({ key, host, offsetMs, fromMs: ms, toMs: ms, calls: [] });
    }
  }

  /** Returns the leader with the highest term at each sampling time. */
  #leaders(): V2Sample[] {
    const leaders: V2Sample[] = [];
    for (const sample of this.#samples) {
      if (!sample.leads) continue;
      const last = leaders.at(-1);
      if (last?.at !== sample.at) leaders.push(sample);
      else if (last.term < sample.term) leaders[leaders.length - 1] = sample;
    }
    return leaders;
  }

  #assign({ calls, isOnJournal }: V2History): void {
    for (const call of calls) {
      if (!isLogged(call) || (call.index ?? 0) === 0) continue;
      const reign = this.#reigns.find(({ fromMs, toMs }) => fromMs <= call.calledMs && call.returnedMs <= toMs);
      if (reign === undefined || (isOnJournal === true && call.host !== reign.host)) continue;
      reign.calls.push(call);
      this.#reignOf.set(call, reign);
    }
  }

  /**
   * Returns a time such that any expiry that was due before it must precede `call` in the log.
   *
   * Only the leader's own calls prove its progress. Followers can respond while a slow disk keeps the leader from
   * applying its last `SYNC`, and after a failed leadership transfer their proposals can overtake the leader's.
   */
  #provenMs({ calls, host }: Reign, call: V2Call): number {
    const lastCompletedBy = (ms: number) =>
      calls.findLast((other) => other.host === host && other.returnedMs <= ms)?.calledMs ?? Number.NEGATIVE_INFINITY;

    const proposedMs = call.host === host ? call.calledMs : lastCompletedBy(call.calledMs);
    return lastCompletedBy(proposedMs - proposeMs - roundingMs);
  }

  #complain({ step, host, asked, calledMs }: V2Call, text: string): void {
    this.complaints.push(`v2: step ${step} at ${calledMs} ms on ${host}, ${asked.method} ${asked.key}: ${text}`);
  }
}

/** The call that caused an event, and when the event was first observed. */
interface Told {
  readonly author: V2Call;
  readonly knownMs: number;
}

/**
 * Compares the expiration of an event's node with the TTL that its request specified. Returns a description of the
 * mismatch, or undefined if they match.
 */
export function endProblem({ node }: V2EventJson, { author, knownMs }: Told): string | undefined {
  const { form, method } = author.asked;
  const end = node?.expiration;
  if (form["ttl"] === undefined || method === "DELETE")
    return end === undefined ? undefined : `its node ends at ${end}, though it asked for no end`;
  if (end === undefined) return "its node has no end";
  const takenMs = Date.parse(end) - Number(form["ttl"]) * 1000;
  const elapsedMs = Math.min(author.returnedMs, knownMs) - author.calledMs;
  const latestMs = author.calledWallMs + elapsedMs;
  // `jumpMs` is how far the wall clock jumped while the request was in flight. After a jump, the expiration cannot be
  // checked.
  const jumpMs = Math.abs(author.returnedWallMs - author.calledWallMs - (author.returnedMs - author.calledMs));
  const isInTime = takenMs >= author.calledWallMs - roundingMs && takenMs <= latestMs + roundingMs;
  if (jumpMs > roundingMs || isInTime) return undefined;
  return `its node ends at ${end}, but it was asked for between ${author.calledWallMs} and ${latestMs}`;
}
