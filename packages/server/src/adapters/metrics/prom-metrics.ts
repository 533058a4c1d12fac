/**
 * Metrics in the Prometheus text format, under etcd's names. Series are plain numbers, and their labels are formatted
 * once, on the first scrape. An update therefore costs one addition, and a scrape little more than string
 * concatenation. prom-client supplies the process_* and nodejs_* families. Loading it takes a tenth of the startup
 * time, so that is deferred until the first scrape or until a started server calls `observeProcess`.
 */

import { createRequire } from "node:module";
import type { Registry } from "prom-client";
import { assert } from "../../lib/assert.ts";
import { DurationCounts } from "../../lib/duration-counts.ts";
import type {
  Counter,
  Gauge,
  Histogram,
  HistogramOptions,
  MetricOptions,
  Metrics,
  MetricsReader,
  ReadableSeries,
} from "../../ports/index.ts";
import { nextTurn } from "../os/real-timers.ts";
import { readProcFile } from "../read-proc-file.ts";
import { usedDescriptors } from "../system/system.ts";
import { familyHead, type Labels, labelsText, numberText } from "./prom-text.ts";
import { declareRuntimeMetrics, replacedNodeMetrics } from "./runtime-metrics.ts";

/** Time after which a metrics scrape yields to the event loop, once it has finished the current family. */
const sliceMs = 1;

type FamilyType = "counter" | "gauge" | "histogram";

interface Series extends ReadableSeries {
  readonly labels: Labels;
  /**
   * The counter, gauge or histogram that is returned when this series is declared. Declaring the same series again
   * returns the same object. For a series of `gaugeOf` or `counterOf`, this is its `read` function.
   */
  readonly handle: unknown;
  /** Returns the samples of this series under `name`, as newline-terminated lines. */
  lines(name: string): string;
}

/** Maps metric names to the legacy names under which they are also exported. */
export type OlderNames = Readonly<Record<string, string>>;

/** The production implementation of `Metrics`. `text()` produces the response to a Prometheus scrape. */
export class PromMetrics implements Metrics, MetricsReader {
  /** The `Content-Type` of the output of `text()`. */
  readonly contentType = "text/plain; version=0.0.4; charset=utf-8";
  readonly #families = new Map<string, Family>();
  /**
   * Callbacks that declare series which have no observations yet. They are deferred until just before the first scrape.
   */
  readonly #later: (() => void)[] = [];
  readonly #withProcess: boolean;
  readonly #olderNames: OlderNames;
  #registry: Registry | undefined;
  #isObserving = false;

  /** `process: true` adds process and operating system metrics. Tests of metric names turn it off. */
  constructor({ process: withProcess, olderNames = {} }: { process: boolean; olderNames?: OlderNames }) {
    this.#withProcess = withProcess;
    this.#olderNames = olderNames;
    if (!withProcess) return;
    declareRuntimeMetrics(this);
    this.gaugeOf({ name: "os_fd_used", help: "The number of used file descriptors." }, usedDescriptors);
    this.gaugeOf({ name: "os_fd_limit", help: "The file descriptor limit." }, () => limitOf("Max open files"));
    this.gaugeOf(
      { name: "process_virtual_memory_max_bytes", help: "Maximum amount of virtual memory available in bytes." },
      () => limitOf("Max address space"),
    );
    const traffic = (name: string, help: string, field: string) =>
      this.counterOf({ name: `process_network_${name}_bytes_total`, help }, () => networkOctets(field));
    traffic("receive", "Number of bytes received by the process over the network.", "InOctets");
    traffic("transmit", "Number of bytes sent by the process over the network.", "OutOctets");
  }

  /** Returns all families in the text exposition format. Yields to the event loop so that requests are not blocked. */
  async text(): Promise<string> {
    this.observeProcess();
    const texts: string[] = [];
    let begunMs = performance.now();
    for (const family of this.#families.values()) {
      texts.push(family.text(family.name));
      const olderName = this.#olderNames[family.name];
      if (olderName !== undefined) texts.push(family.text(olderName));
      if (performance.now() - begunMs < sliceMs) continue;
      await nextTurn();
      begunMs = performance.now();
    }
    if (this.#withProcess) texts.push(await this.#processText());
    return texts.join("\n");
  }

  /**
   * Returns prom-client's metrics as text, or a comment line if prom-client cannot read the files that it collects them
   * from.
   */
  async #processText(): Promise<string> {
    try {
      return await this.#loadRegistry().metrics();
    } catch (error) {
      return `# process metrics are unavailable: ${String(error).split("\n")[0]}\n`;
    }
  }

  /**
   * Starts monitoring the event loop and the garbage collector; every scrape calls this method too. Does not throw if
   * file descriptors are exhausted.
   */
  observeProcess(): void {
    this.#isObserving = true;
    for (const declare of this.#later.splice(0)) declare();
    try {
      if (this.#withProcess) this.#loadRegistry();
    } catch {
      // Ignore the error here: every scrape tries to load the registry again, and reports the failure.
    }
  }

  #loadRegistry(): Registry {
    if (this.#registry !== undefined) return this.#registry;
    const prometheus = createRequire(import.meta.url)("prom-client") as typeof import("prom-client");
    this.#registry = new prometheus.Registry();
    prometheus.collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: 100 });
    for (const name of replacedNodeMetrics) this.#registry.removeSingleMetric(name);
    return this.#registry;
  }

  declareLater(declare: () => void): void {
    if (this.#isObserving) declare();
    else this.#later.push(declare);
  }

  seriesOf(name: string): readonly ReadableSeries[] {
    return this.#families.get(name)?.all ?? [];
  }

  counter(options: MetricOptions): Counter {
    return this.#numberSeries(options, "counter");
  }

  gauge(options: MetricOptions): Gauge {
    return this.#numberSeries(options, "gauge");
  }

  gaugeOf(options: MetricOptions, read: () => number): void {
    this.#readSeries(options, { type: "gauge", read });
  }

  counterOf(options: MetricOptions, read: () => number): void {
    this.#readSeries(options, { type: "counter", read });
  }

  histogram(options: HistogramOptions): Histogram {
    const family = this.#family(options, "histogram");
    return family.series(options.labels, (labels) => new HistogramSeries({ ...options, labels })) as HistogramSeries;
  }

  #numberSeries(options: MetricOptions, type: "counter" | "gauge"): NumberSeries {
    const family = this.#family(options, type);
    return family.series(options.labels, (labels) => new NumberSeries(labels)) as NumberSeries;
  }

  #readSeries(options: MetricOptions, { type, read }: { type: "counter" | "gauge"; read: () => number }): void {
    const create = (labels: Labels): Series => ({
      labels,
      handle: read,
      value: read,
      durations: undefined,
      lines: (name) => `${name}${labelsText(labels)} ${numberText(read())}\n`,
    });
    const handle = this.#family(options, type).series(options.labels, create);
    assert(handle === read, () => `${options.name} is read twice`);
  }

  #family({ name, help }: MetricOptions, type: FamilyType): Family {
    const known = this.#families.get(name);
    if (known !== undefined) {
      assert(known.type === type, () => `${name} is a ${known.type}, not a ${type}`);
      return known;
    }
    const family = new Family({ name, help, type });
    this.#families.set(name, family);
    return family;
  }
}

class Family {
  readonly name: string;
  readonly help: string;
  readonly type: FamilyType;
  /** All series, in order of declaration. */
  readonly all: Series[] = [];
  readonly #series = new Map<string, Series>();

  constructor({ name, help, type }: { name: string; help: string; type: FamilyType }) {
    this.name = name;
    this.help = help;
    this.type = type;
  }

  /**
   * Returns the handle of the series with these labels. Calls `create` for a new one, with labels sorted by name as in
   * Go.
   */
  series(labels: Labels = {}, create: (labels: Labels) => Series): unknown {
    const sorted = Object.entries(labels).sort();
    const key = JSON.stringify(sorted);
    let series = this.#series.get(key);
    if (series === undefined) {
      series = create(Object.fromEntries(sorted));
      this.#series.set(key, series);
      this.all.push(series);
    }
    return series.handle;
  }

  /** Returns the exposition text of this family under `name`, which may be a legacy name. */
  text(name: string): string {
    let text = familyHead({ name, help: this.help, type: this.type });
    for (const series of this.all) text += series.lines(name);
    return text;
  }
}

class NumberSeries implements Counter, Gauge, Series {
  readonly labels: Labels;
  readonly durations = undefined;
  #value = 0;
  #labelsText: string | undefined;

  constructor(labels: Labels) {
    this.labels = labels;
  }

  get handle(): this {
    return this;
  }

  inc(by = 1): void {
    this.#value += by;
  }

  dec(by = 1): void {
    this.#value -= by;
  }

  set(value: number): void {
    this.#value = value;
  }

  value(): number {
    return this.#value;
  }

  lines(name: string): string {
    this.#labelsText ??= labelsText(this.labels);
    return `${name}${this.#labelsText} ${numberText(this.#value)}\n`;
  }
}

class HistogramSeries implements Histogram, Series {
  readonly labels: Labels;
  readonly durations: DurationCounts | undefined;
  /** Upper bounds of the buckets, ascending. */
  readonly #bounds: Float64Array;
  /** Observations per bucket, not cumulative. The last bucket is +Inf. */
  readonly #counts: Float64Array;
  #sum = 0;
  #labelsTexts: { readonly whole: string; readonly buckets: readonly string[] } | undefined;

  constructor({ labels, buckets, isFine = false }: HistogramOptions & { readonly labels: Labels }) {
    this.labels = labels;
    this.durations = isFine ? new DurationCounts() : undefined;
    this.#bounds = Float64Array.from(buckets).sort();
    this.#counts = new Float64Array(this.#bounds.length + 1);
  }

  get handle(): this {
    return this;
  }

  observe(value: number): void {
    const bounds = this.#bounds;
    let bucket = 0;
    while (bucket < bounds.length && value > bounds[bucket]!) bucket++;
    this.#counts[bucket]!++;
    this.#sum += value;
    this.durations?.add(value);
  }

  value(): number {
    return this.durations?.total ?? this.#counts.reduce((sum, count) => sum + count, 0);
  }

  lines(name: string): string {
    this.#labelsTexts ??= {
      whole: labelsText(this.labels),
      buckets: [...this.#bounds, Number.POSITIVE_INFINITY].map((bound) =>
        labelsText({ ...this.labels, le: numberText(bound) }),
      ),
    };
    const { whole, buckets } = this.#labelsTexts;
    let text = "";
    let total = 0;
    for (let i = 0; i < buckets.length; i++) {
      total += this.#counts[i]!;
      text += `${name}_bucket${buckets[i]} ${total}\n`;
    }
    return `${text}${name}_sum${whole} ${numberText(this.#sum)}\n${name}_count${whole} ${total}\n`;
  }
}

/** Returns a traffic counter of this process's network namespace (Linux has none per process); 0 on other systems. */
function networkOctets(field: string): number {
  const lines = readProcFile("/proc/self/net/netstat").split("\n");
  const [names = [], values = []] = lines.filter((line) => line.startsWith("IpExt:")).map((line) => line.split(" "));
  return Number(values[names.indexOf(field)] ?? 0);
}

/** Returns a soft limit by its name in /proc/self/limits. "unlimited" becomes Go's largest unsigned integer. */
export function limitOf(name: string): number {
  const soft = new RegExp(`^${name}\\s+(\\S+)`, "m").exec(readProcFile("/proc/self/limits"))?.[1];
  return soft === "unlimited" ? 2 ** 64 : Number(soft ?? 0);
}
