/**
 * The statistics for `/v2/stats/self` and `/v2/stats/leader`, derived from the transport's messages: appends sent and
 * received, their rates, and the leader's figures for each follower.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import type { AppendCounts, AppendRates, Clock, FollowerStats } from "../ports/index.ts";
import { FollowerCounters } from "./follower-counters.ts";

const capacity = 200;
const staleMs = 1_000;
/** The approximate size of a message without its entries. */
const messageBytes = 40;
/** The approximate size of an entry without its data. */
const entryBytes = 12;

export class PeerStats {
  readonly #clock: Clock;
  readonly #followers = new Map<bigint, FollowerCounters>();
  readonly #sent = new RateWindow();
  readonly #received = new RateWindow();
  #sentCount = 0;
  #receivedCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts collecting statistics for a peer. */
  follow(id: bigint): void {
    if (!this.#followers.has(id)) this.#followers.set(id, new FollowerCounters(id));
  }

  /** Drops the statistics of a removed member. */
  forget(id: bigint): void {
    this.#followers.delete(id);
  }

  /** Updates the statistics for a MsgApp that was handed to the transport. Other message types are ignored. */
  sending(message: Message): void {
    if (message.type !== MessageType.app) return;
    const nowMs = this.#clock.nowMs();
    this.#sentCount++;
    this.#sent.add(nowMs, sizeOf(message));
    this.#followers.get(message.to)?.sent(message, nowMs);
  }

  /** Counts a MsgApp that could not be sent. Other message types are ignored. */
  failed(message: Message): void {
    if (message.type === MessageType.app) this.#followers.get(message.to)?.failed();
  }

  /** Updates the statistics for a received MsgApp or successful MsgAppResp. Other messages are ignored. */
  received(message: Message): void {
    const nowMs = this.#clock.nowMs();
    if (message.type === MessageType.app) {
      this.#receivedCount++;
      this.#received.add(nowMs, sizeOf(message));
    } else if (message.type === MessageType.appResp && !message.reject) {
      this.#followers.get(message.from)?.answered(message.index, nowMs);
    }
  }

  get appends(): AppendCounts & AppendRates {
    const nowMs = this.#clock.nowMs();
    const sent = this.#sent.rates(nowMs);
    const received = this.#received.rates(nowMs);
    return {
      sendAppendRequestCount: this.#sentCount,
      sendPackageRate: sent.packagesPerSecond,
      sendBandwidthRate: sent.bytesPerSecond,
      recvAppendRequestCount: this.#receivedCount,
      recvPackageRate: received.packagesPerSecond,
      recvBandwidthRate: received.bytesPerSecond,
    };
  }

  /** The statistics of every tracked follower; meaningful only on the leader. */
  get followers(): readonly FollowerStats[] {
    return [...this.#followers.values()].map(({ stats }) => stats);
  }
}

function sizeOf({ entries }: Message): number {
  let size = messageBytes;
  for (let i = 0; i < entries.length; i++) size += entryBytes + entries[i]!.data.length;
  return size;
}

/** The request and byte rates; 0 while there are too few samples. */
interface Rates {
  readonly packagesPerSecond: number;
  readonly bytesPerSecond: number;
}

const none: Rates = { packagesPerSecond: 0, bytesPerSecond: 0 };

/**
 * Rates over the last 200 requests, as in etcd's `/v2/stats/self`. The rates are 0 if the last request is more than a
 * second old.
 */
class RateWindow {
  readonly #timesMs = new Float64Array(capacity);
  readonly #sizesBytes = new Float64Array(capacity);
  #next = 0;
  #count = 0;
  #bytes = 0;

  /** Counts one request of this size. */
  add(nowMs: number, sizeBytes: number): void {
    if (this.#count === capacity) this.#bytes -= this.#sizesBytes[this.#next]!;
    else this.#count++;
    this.#timesMs[this.#next] = nowMs;
    this.#sizesBytes[this.#next] = sizeBytes;
    this.#bytes += sizeBytes;
    this.#next = (this.#next + 1) % capacity;
  }

  rates(nowMs: number): Rates {
    if (this.#count === 0) return none;
    const lastMs = this.#timesMs[(this.#next + capacity - 1) % capacity]!;
    if (nowMs - lastMs > staleMs) {
      this.#count = 0;
      this.#bytes = 0;
      return none;
    }
    const firstMs = this.#timesMs[(this.#next + capacity - this.#count) % capacity]!;
    const seconds = (lastMs - firstMs) / 1_000;
    if (seconds <= 0) return none;
    return { packagesPerSecond: this.#count / seconds, bytesPerSecond: this.#bytes / seconds };
  }
}
