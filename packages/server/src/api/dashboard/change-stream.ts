/**
 * Streams live changes to the dashboard, in short batches and with truncated values, so that viewers add little load to
 * a busy member. If there are too many changes, some are skipped and the gap is reported.
 */

import { WatchResponse } from "@etcd-ts/proto";
import { encodeBase64 } from "@etcd-ts/wire";
import type { FullMember } from "../../features/index.ts";
import type { Clock, HttpRequest } from "../../ports/index.ts";
import type { Auth, Login } from "../../state/auth/index.ts";
import type { ChangeReport, ChangesReport } from "./reports.ts";
import type { KeyRange } from "./request-guard.ts";

/**
 * Duration of the pause after each response: its minimum, its length per change sent, and its maximum. A browser needs
 * up to a millisecond to draw each change, and a user needs longer to read it.
 */
const pauseMs = { least: 200, perChange: 5, most: 1_000 };
/** Maximum number of changes per response. It is exceeded if necessary to keep the changes of one revision together. */
const reportedMax = 100;
/**
 * Maximum number of changes buffered for sending. A limit is needed because a single revision can contain a million
 * changes.
 */
const heldMax = 2_000;
/** Maximum number of revisions by which a stream may lag behind the store. Older revisions are skipped. */
const waitingMax = 500;
/** Maximum number of bytes of a value that are reported for each change. */
const valueBytesMax = 120;
const deletion = 1;

type Hub = FullMember["watchHub"];
type OpenReads = Pick<Auth["openReads"], "add" | "delete" | "allows">;

/** The keys whose changes to stream, and when to stop. */
export interface FollowRequest extends KeyRange {
  /** The first revision to send; 0 means from now on. */
  readonly fromRevision: number;
  /** The reader, whose loss of access ends the stream. */
  readonly login: Login;
  readonly signal: HttpRequest["signal"];
}

/** Opens the dashboard's change streams, and tracks them so that they can be ended together. */
export class ChangeStreams {
  readonly #hub: Hub;
  readonly #clock: Clock;
  readonly #reads: OpenReads;
  readonly #open = new Set<Follower>();
  #isOver = false;

  constructor({ hub, clock }: { readonly hub: Hub; readonly clock: Clock }, reads: OpenReads) {
    this.#reads = reads;
    this.#hub = hub;
    this.#clock = clock;
  }

  /**
   * Yields an empty response at once, then batches of new changes, with a pause after each. It ends when the signal is
   * aborted.
   */
  async *follow({ signal, login, ...wanted }: FollowRequest): AsyncGenerator<ChangesReport, void, undefined> {
    if (this.#isOver || signal.aborted) return;
    const follower = new Follower(this.#hub, wanted);
    const close = () => follower.close();
    const read = { login, end: close };
    this.#reads.add(read);
    this.#open.add(follower);
    signal.addEventListener("abort", close, { once: true });
    try {
      yield follower.take();
      while ((await follower.hasNews()) && this.#reads.allows(read, wanted)) {
        const news = follower.take();
        yield news;
        const wantedMs = news.changes.length * pauseMs.perChange;
        await follower.rest(this.#clock, Math.min(pauseMs.most, Math.max(pauseMs.least, wantedMs)));
      }
    } finally {
      signal.removeEventListener("abort", close);
      this.#open.delete(follower);
      this.#reads.delete(read);
      close();
    }
  }

  /** Ends all current and future streams, because a stopping member does not wait for its readers. */
  endAll(): void {
    this.#isOver = true;
    for (const follower of this.#open) follower.close();
  }
}

/** A watch whose events are buffered until they are read. */
class Follower {
  readonly #hub: Hub;
  readonly #keys: KeyRange;
  #stream: ReturnType<Hub["openStream"]>;
  readonly #changes: ChangeReport[] = [];
  #isCut = false;
  #isClosed = false;
  /** The revision of the last change received. */
  #revision: number;
  #wake: (() => void) | undefined;
  #endRest: (() => void) | undefined;

  constructor(hub: Hub, { fromRevision, ...keys }: KeyRange & Pick<FollowRequest, "fromRevision">) {
    this.#hub = hub;
    this.#keys = keys;
    this.#revision = fromRevision === 0 ? hub.revision : fromRevision - 1;
    this.#stream = this.#open();
  }

  /** Resolves to true when there are changes or a gap to report, or to false when the follower is closed. */
  async hasNews(): Promise<boolean> {
    while (!this.#isClosed && this.#changes.length === 0 && !this.#isCut)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    return !this.#isClosed;
  }

  /** Resolves after `forMs`, or as soon as the follower is closed. */
  async rest(clock: Clock, forMs: number): Promise<void> {
    if (this.#isClosed) return;
    await new Promise<void>((resolve) => {
      const timer = clock.setTimer(forMs, resolve);
      this.#endRest = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  /**
   * Removes the next batch of changes from the buffer and returns it. Resumes a paused watch once the buffer is empty.
   */
  take(): ChangesReport {
    let count = Math.min(reportedMax, this.#changes.length);
    while (count > 0 && this.#changes[count]?.revision === this.#changes[count - 1]!.revision) count++;
    const changes = this.#changes.splice(0, count);
    const taken = { revision: changes.at(-1)?.revision ?? this.#revision, changes, isCut: this.#isCut };
    this.#isCut = false;
    if (!this.#isClosed && this.#stream.paused && this.#changes.length === 0) this.#goOn();
    return taken;
  }

  close(): void {
    this.#isClosed = true;
    this.#changes.length = 0;
    this.#stream.close();
    this.#wake?.();
    this.#endRest?.();
  }

  #open(): ReturnType<Hub["openStream"]> {
    const stream = this.#hub.openStream({ send: (message) => this.#receive(message) });
    const { key, rangeEnd } = this.#keys;
    const whole = { progressNotify: false, filters: [], prevKv: true, watchId: 0, fragment: true };
    stream.create({ key, rangeEnd, startRevision: this.#revision + 1, ...whole });
    return stream;
  }

  /** Reopens the watch stream after the last change received, or skips ahead if the backlog is too large. */
  #goOn(): void {
    const oldest = this.#hub.revision - waitingMax;
    if (oldest > this.#revision) {
      this.#revision = oldest;
      this.#isCut = true;
    }
    this.#stream.close();
    this.#stream = this.#open();
  }

  #receive(message: Uint8Array): boolean {
    const { events, compactRevision, fragment } = WatchResponse.decode(message);
    for (const { type, kv, prevKv } of events) {
      const { key, modRevision, createRevision } = kv!;
      this.#revision = modRevision;
      if (this.#changes.length === heldMax) {
        this.#isCut = true;
        continue;
      }
      const value = (type === deletion ? prevKv : kv)?.value;
      this.#changes.push({
        kind: type === deletion ? "delete" : "put",
        key: encodeBase64(key),
        revision: modRevision,
        isNew: type !== deletion && createRevision === modRevision,
        value: value === undefined ? null : encodeBase64(value.subarray(0, valueBytesMax)),
      });
    }
    if (compactRevision !== 0) {
      this.#revision = compactRevision - 1;
      this.#isCut = true;
    }
    this.#wake?.();
    // Returning false pauses the watch stream. `take` later replaces it with a new one.
    if (!fragment) return this.#changes.length < reportedMax && compactRevision === 0;
    // If the buffer is full in the middle of a revision, the next watch stream skips the rest of it, so report the gap.
    this.#isCut ||= this.#changes.length === heldMax;
    return this.#changes.length < heldMax;
  }
}
