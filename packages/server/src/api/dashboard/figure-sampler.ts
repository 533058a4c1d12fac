/**
 * Computes the values for the dashboard's graphs from the member's existing metrics. It runs every second, even when no
 * dashboard is open, so it saves time by skipping histograms that have no new observations.
 */
import { durationSteps, quantileMs } from "../../lib/duration-counts.ts";
import type { MetricsReader, ReadableSeries } from "../../ports/index.ts";
import { type FigureName, figureNames } from "./reports.ts";

/** Current values that are not available as metrics. */
export interface Levels {
  readonly leases: number;
  readonly clients: number;
  readonly heapBytes: number;
  readonly rssBytes: number;
  /** CPU time that this process has used so far. */
  readonly cpuSeconds: number;
}

/** The sources of the values that a `FigureSampler` samples for the dashboard's graphs. */
export interface FigureSources {
  readonly metrics: MetricsReader;
  levels(): Levels;
}

interface Counted {
  readonly at: number;
  readonly group: SeriesGroup;
  before: number;
}

/**
 * The sampling state of a group of latency histograms. In a sample, the median is stored at index `at`, and the 99th
 * percentile at `at + 1`.
 */
interface Timed {
  readonly at: number;
  readonly groups: readonly SeriesGroup[];
  before: Float64Array;
  countBefore: number;
}

const placeOf = new Map(figureNames.map((name, at) => [name, at]));
/** The gRPC codes that do not count as a rejection by the server. */
const unrefused: ReadonlySet<string | undefined> = new Set(["OK", "Canceled"]);

/** Takes samples, each of which covers the time since the previous one. */
export class FigureSampler {
  readonly #levels: () => Levels;
  readonly #counted: readonly Counted[];
  readonly #timed: readonly Timed[];
  readonly #gauges: readonly { readonly at: number; readonly group: SeriesGroup }[];
  #cpuSeconds = 0;

  constructor({ metrics, levels }: FigureSources) {
    this.#levels = levels;
    const grouped = (name: string, label: string, ...values: string[]) =>
      new SeriesGroup(metrics, name, (labels) => values.length === 0 || values.includes(labels[label] ?? ""));
    const requests = (...types: string[]) => grouped("etcd_server_request_duration_seconds", "type", ...types);
    const ofV2 = (...methods: string[]) => grouped("etcd_http_successful_duration_seconds", "method", ...methods);
    const received = (...methods: string[]) => grouped("etcd_http_received_total", "method", ...methods);
    const v2Reads = ["GET", "QGET"];
    const v2Changes = ["PUT", "POST", "DELETE"];
    const isRefused = ({ grpc_code: code }: Readonly<Record<string, string>>) => !unrefused.has(code);
    const counted: readonly (readonly [FigureName, SeriesGroup])[] = [
      ["put", requests("Put")],
      ["range", requests("Range")],
      ["txn", requests("Txn", "ReadonlyTxn")],
      ["delete", requests("DeleteRange")],
      ["watchEvents", new SeriesGroup(metrics, "etcd_debugging_mvcc_events_total")],
      ["lease", grouped("grpc_server_msg_received_total", "grpc_service", "etcdserverpb.Lease")],
      ["v2Get", received(...v2Reads)],
      ["v2Set", received(...v2Changes)],
      ["refused", new SeriesGroup(metrics, "grpc_server_handled_total", isRefused)],
      ["proposalsFailed", new SeriesGroup(metrics, "etcd_server_proposals_failed_total")],
      ["peerSentBytes", new SeriesGroup(metrics, "etcd_network_peer_sent_bytes_total")],
      ["peerReceivedBytes", new SeriesGroup(metrics, "etcd_network_peer_received_bytes_total")],
    ];
    const timed: readonly (readonly [FigureName, readonly SeriesGroup[]])[] = [
      ["readP50", [requests("Range", "ReadonlyTxn"), ofV2(...v2Reads)]],
      ["writeP50", [requests("Put", "DeleteRange", "Txn"), ofV2(...v2Changes)]],
      ["commitP50", [new SeriesGroup(metrics, "etcd_disk_backend_commit_duration_seconds")]],
      ["syncP50", [new SeriesGroup(metrics, "etcd_disk_wal_fsync_duration_seconds")]],
    ];
    const gauges: readonly (readonly [FigureName, string])[] = [
      ["dbBytes", "etcd_mvcc_db_total_size_in_bytes"],
      ["dbInUseBytes", "etcd_mvcc_db_total_size_in_use_in_bytes"],
      ["proposalsPending", "etcd_server_proposals_pending"],
      ["leaderChanges", "etcd_server_leader_changes_seen_total"],
      ["watchers", "etcd_debugging_mvcc_watcher_total"],
    ];
    this.#counted = counted.map(([name, group]) => ({ at: placeOf.get(name)!, group, before: 0 }));
    this.#timed = timed.map(([name, groups]) => ({
      at: placeOf.get(name)!,
      groups,
      before: noDurations(),
      countBefore: 0,
    }));
    this.#gauges = gauges.map(([name, from]) => ({ at: placeOf.get(name)!, group: new SeriesGroup(metrics, from) }));
    this.take(1);
  }

  /**
   * Returns the metric values for the interval since the last call, which lasted `seconds`. They are in the order of
   * `figureNames`, with `NaN` where nothing was measured.
   */
  take(seconds: number): Float32Array {
    const values = new Float32Array(figureNames.length);

    for (const counted of this.#counted) {
      const total = counted.group.total();
      values[counted.at] = (total - counted.before) / seconds;
      counted.before = total;
    }

    for (const timed of this.#timed) {
      const durations = takeDurations(timed);
      values[timed.at] = durations === undefined ? Number.NaN : quantileMs(durations, 0.5);
      values[timed.at + 1] = durations === undefined ? Number.NaN : quantileMs(durations, 0.99);
    }

    for (const { at, group } of this.#gauges) values[at] = group.total();
    const { cpuSeconds, ...levels } = this.#levels();
    for (const [name, level] of Object.entries(levels)) values[placeOf.get(name as keyof typeof levels)!] = level;
    values[placeOf.get("cpu")!] = (cpuSeconds - this.#cpuSeconds) / seconds;
    this.#cpuSeconds = cpuSeconds;
    return values;
  }
}

/**
 * Returns the bucket counts of the durations that were observed since the last call, or undefined if there are none.
 */
function takeDurations(timed: Timed): Float64Array | undefined {
  let count = 0;
  for (const group of timed.groups) count += group.total();
  if (count === timed.countBefore) return undefined;
  timed.countBefore = count;

  const total = noDurations();
  for (const group of timed.groups) group.addDurations(total);

  const since = timed.before;
  for (let step = 0; step < durationSteps; step++) since[step] = total[step]! - since[step]!;
  timed.before = total;
  return since;
}

function noDurations(): Float64Array {
  return new Float64Array(durationSteps);
}

type Labels = ReadableSeries["labels"];

/** Sums the series of one metric whose labels match, including series that are declared later. */
class SeriesGroup {
  readonly #metrics: MetricsReader;
  readonly #name: string;
  readonly #isWanted: (labels: Labels) => boolean;
  readonly #wanted: ReadableSeries[] = [];
  /** The number of the metric's series whose labels have been checked so far. */
  #judged = 0;

  constructor(metrics: MetricsReader, name: string, isWanted: (labels: Labels) => boolean = () => true) {
    this.#metrics = metrics;
    this.#name = name;
    this.#isWanted = isWanted;
  }

  /** Returns the sum of the current values of all series in the group. */
  total(): number {
    let sum = 0;
    for (const series of this.#series()) sum += series.value();
    return sum;
  }

  /** Adds the current count of each histogram bucket to `sums`. */
  addDurations(sums: Float64Array): void {
    for (const { durations } of this.#series()) {
      if (durations === undefined || durations.total === 0) continue;
      for (let step = 0; step < sums.length; step++) sums[step]! += durations.counts[step]!;
    }
  }

  #series(): readonly ReadableSeries[] {
    const all = this.#metrics.seriesOf(this.#name);
    for (; this.#judged < all.length; this.#judged++) {
      const one = all[this.#judged]!;
      if (this.#isWanted(one.labels)) this.#wanted.push(one);
    }
    return this.#wanted;
  }
}
