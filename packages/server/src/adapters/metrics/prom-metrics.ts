/**
 * Metrics in Prometheus' text form under etcd's names. Code that counts works on plain numbers; labels are put into
 * text once, at a series' first scrape. So counting costs an addition, and a scrape little more than joining strings.
 * prom-client brings the process_* and nodejs_* families; it is loaded by the first scrape, or when a started
 * server calls `observeProcess`, because loading it is a tenth of a start.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { setImmediate as nextTurn } from "node:timers/promises";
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
import { usedDescriptors } from "../os/descriptor-watch.ts";
import { familyHead, type Labels, labelsText, numberText } from "./prom-text.ts";
import { declareRuntimeMetrics } from "./runtime-metrics.ts";

/** How long a scrape may keep the event loop at a time. */
const sliceMs = 1;

type FamilyType = "counter" | "gauge" | "histogram";

interface Series extends ReadableSeries {
  readonly labels: Labels;
  /** The object that was handed out for this series, and is again when somebody declares it twice. */
  readonly handle: unknown;
  /** Returns its samples under a name, each a line with its end. */
  lines(name: string): string;
}

/** Other names under which metrics are exported as well. */
export type OlderNames = Readonly<Record<string, string>>;

/** The `Metrics` of a running member; `text()` answers a scrape. */
export class PromMetrics implements Metrics, MetricsReader {
  /** The `Content-Type` for answers with `text()`. */
  readonly contentType = "text/plain; version=0.0.4; charset=utf-8";
  readonly #families = new Map<string, Family>();
  /** Called before the first scrape, to declare series that nobody has counted yet. */
  readonly #later: (() => void)[] = [];
  readonly #withProcess: boolean;
  readonly #olderNames: OlderNames;
  #registry: Registry | undefined;
  #isObserving = false;

  /** `process: true` adds what is known about the process and the machine; tests of names do without. */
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

  /** Returns all families in the text exposition format. Requests go on meanwhile. */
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

  /** The metrics of prom-client, which reads files for them; if that fails, the scrape has the others and a comment. */
  async #processText(): Promise<string> {
    try {
      return await this.#loadRegistry().metrics();
    } catch (error) {
      return `# process metrics are unavailable: ${String(error).split("\n")[0]}\n`;
    }
  }

  /** Begins to watch the event loop and the garbage collector, at the latest with the first scrape. Never throws for lack of descriptors. */
  observeProcess(): void {
    this.#isObserving = true;
    for (const declare of this.#later.splice(0)) declare();
    try {
      if (this.#withProcess) this.#loadRegistry();
    } catch {
      // Every scrape tries again, and reports the error.
    }
  }

  #loadRegistry(): Registry {
    if (this.#registry !== undefined) return this.#registry;
    const prometheus = createRequire(import.meta.url)("prom-client") as typeof import("prom-client");
    this.#registry = new prometheus.Registry();
    prometheus.collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: 100 });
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
  /** In the order in which they were declared. */
  readonly all: Series[] = [];
  readonly #series = new Map<string, Series>();

  constructor({ name, help, type }: { name: string; help: string; type: FamilyType }) {
    this.name = name;
    this.help = help;
    this.type = type;
  }

  /** The handle of the series with these labels, made by `create` when it is new: with the labels in the order of their names, as in Go. */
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

  /** Returns the family's part of a scrape, under its name or an older one. */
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
  /** Observations per bucket, not cumulated; the last one has no upper bound. */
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
    return this.#counts.reduce((sum, count) => sum + count, 0);
  }

  lines(name: string): string {
    this.#labelsTexts ??= {
      whole: labelsText(this.labels),
      buckets: [...this.#bounds, Number.POSITIVE_INFINITY].map((bound) =>
        labelsText({ ...this.labels, le: numberText(bound) }),
      ),
    };
    const { whole, buckets } = this.#labelsTexts;
    let [text, total] = ["", 0];
    for (let i = 0; i < buckets.length; i++) {
      total += this.#counts[i]!;
      text += `${name}_bucket${buckets[i]} ${total}\n`;
    }
    return `${text}${name}_sum${whole} ${numberText(this.#sum)}\n${name}_count${whole} ${total}\n`;
  }
}

/** A figure of the traffic in this process's network namespace, which is what Linux tells of a process; 0 elsewhere. */
function networkOctets(field: string): number {
  try {
    const lines = readFileSync("/proc/self/net/netstat", "utf8").split("\n");
    const [names = [], values = []] = lines.filter((line) => line.startsWith("IpExt:")).map((line) => line.split(" "));
    return Number(values[names.indexOf(field)] ?? 0);
  } catch {
    return 0;
  }
}

/** A soft limit of this process by its name in Linux; what is unlimited is Go's largest unsigned number. */
export function limitOf(name: string): number {
  try {
    const line = readFileSync("/proc/self/limits", "utf8")
      .split("\n")
      .find((one) => one.startsWith(name));
    const soft = line?.slice(name.length).trim().split(/\s+/)[0];
    return soft === "unlimited" ? 2 ** 64 : Number(soft ?? 0);
  } catch {
    return 0;
  }
}
