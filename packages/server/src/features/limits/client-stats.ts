/**
 * Counts this member's reads and writes of the last ten seconds by user, certificate and address, for `etcdctl top`.
 *
 * A request costs one lookup by its `Client` object, which a connection reuses. Those counts are folded into counts by
 * name once a second. Bound: each second keeps at most `namesMax` names; beyond that, the less busy half is dropped.
 */
import { grpcCodes, quotapb } from "@etcd-ts/proto";
import type { Client, ClientRequest, RequestResult } from "../../member/index.ts";
import type { Clock } from "../../ports/index.ts";
import { namesOf } from "./client-names.ts";
import type { WatchHolder } from "./open-watches.ts";

type Activity = quotapb.ClientActivity;

const windowSeconds = 10;
const namesMax = 2_000;
const unfoldedMax = 1_000;
/** The maximum number of client names in a report. */
const reportedMax = 1_000;

/** The recent activity of clients at one member. */
export class ClientStats {
  readonly #clock: Clock;
  readonly #startedMs: number;
  /** Request counts by client name for each second, oldest first. */
  readonly #seconds = new Map<number, Map<string, Activity>>();
  readonly #unfolded = new Map<Client, Activity>();
  #second = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.nowMs();
  }

  /** A `RequestObserver`: counts a finished read or write. */
  readonly observe = (request: ClientRequest, { code, responseBytes }: RequestResult): void => {
    const { kind } = request;
    if ((kind !== "write" && kind !== "read") || request.isNested) return;
    const counts = this.#countsOf(request.client);
    if (code === grpcCodes.resourceExhausted) counts.rejected++;
    else if (kind === "read") {
      counts.reads++;
      counts.readBytes += responseBytes;
    } else {
      counts.writes++;
      counts.writeBytes += (request.message ?? request.http?.body)?.length ?? 0;
    }
  };

  /** A `LateBytesObserver`: counts a write's long response, such as the ranges of a transaction, as bytes read. */
  readonly countReadBytes = ({ client }: ClientRequest, responseBytes: number): void => {
    this.#countsOf(client).readBytes += responseBytes;
  };

  /**
   * Returns the activity of the busiest clients, including their open `watches`, and the length of the period that the
   * counts cover.
   */
  report(watches: Iterable<WatchHolder>): { windowMs: number; clients: Activity[] } {
    const nowMs = this.#clock.nowMs();
    this.#fold(Math.floor(nowMs / 1000));
    const totals = new Map<string, Activity>();
    for (const byName of this.#seconds.values()) for (const [name, counts] of byName) add(totals, name, counts);
    for (const { client, count } of watches)
      for (const name of namesOf(client)) add(totals, name, quotapb.ClientActivity.create({ watches: count }));
    const sinceMs = Math.max(this.#startedMs, (this.#second - windowSeconds + 1) * 1000);
    return { windowMs: Math.max(1, Math.round(nowMs - sinceMs)), clients: busiest(totals, reportedMax) };
  }

  #countsOf(client: Client): Activity {
    const second = Math.floor(this.#clock.nowMs() / 1000);
    if (second !== this.#second || this.#unfolded.size >= unfoldedMax) this.#fold(second);
    let counts = this.#unfolded.get(client);
    if (counts === undefined) {
      counts = quotapb.ClientActivity.create();
      this.#unfolded.set(client, counts);
    }
    return counts;
  }

  /** Merges the per-connection counts into the current second's counts by name, then starts second `next`. */
  #fold(next: number): void {
    let byName = this.#seconds.get(this.#second) ?? new Map<string, Activity>();
    for (const [client, counts] of this.#unfolded) for (const name of namesOf(client)) add(byName, name, counts);
    if (byName.size > namesMax) byName = new Map(busiest(byName, namesMax / 2).map((counts) => [counts.name, counts]));
    this.#seconds.set(this.#second, byName);
    this.#unfolded.clear();
    this.#second = next;
    for (const second of this.#seconds.keys()) if (second <= next - windowSeconds) this.#seconds.delete(second);
  }
}

function add(totals: Map<string, Activity>, name: string, counts: Activity): void {
  const total = totals.get(name);
  if (total === undefined) return void totals.set(name, { ...counts, name });
  total.writes += counts.writes;
  total.reads += counts.reads;
  total.writeBytes += counts.writeBytes;
  total.readBytes += counts.readBytes;
  total.rejected += counts.rejected;
  total.watches += counts.watches;
}

/**
 * Returns the busiest clients by requests and watches. Every 4 KiB counts as one more request, so large reads rank high
 * too.
 */
function busiest(byName: ReadonlyMap<string, Activity>, countMax: number): Activity[] {
  const loadOf = (one: Activity) =>
    one.writes + one.reads + one.rejected + one.watches + (one.writeBytes + one.readBytes) / 4096;
  return [...byName.values()].sort((a, b) => loadOf(b) - loadOf(a)).slice(0, countMax);
}
