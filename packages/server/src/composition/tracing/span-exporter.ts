/**
 * Sends spans to an OpenTelemetry collector, some at a time. A collector that is away or slow costs spans and nothing else: beyond
 * `waitingMax` new ones are dropped, and a batch is tried once.
 */
import { type ByteStream, GrpcClient } from "@etcd-ts/wire";
import type { Clock, Logger, Timer } from "../../ports/index.ts";
import { type Attributes, encodeSpans, exportPath, type Span } from "./otlp.ts";

/** Bounds and times as OpenTelemetry's own exporters have them. */
const waitingMax = 2048;
const batchMax = 512;
const pauseMs = 5_000;
const timeoutMs = 10_000;

/** The collector, and what it is told of this server. */
export interface SpanExporterOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly authority: string;
  connect(): Promise<ByteStream>;
  readonly resource: Attributes;
}

/** Keeps spans until they are sent or dropped. */
export class SpanExporter {
  readonly #options: SpanExporterOptions;
  #waiting: Span[] = [];
  #client: GrpcClient | undefined;
  #timer: Timer | undefined;
  #isSending = false;
  /** Whether the last batch failed, so that an outage is logged once. */
  #isAway = false;

  constructor(options: SpanExporterOptions) {
    this.#options = options;
  }

  /** Whether a further span would be kept. */
  get hasRoom(): boolean {
    return this.#waiting.length < waitingMax;
  }

  /** Takes a span to be sent within some seconds; drops it when too many wait. */
  add(span: Span): void {
    if (!this.hasRoom) return;
    this.#waiting.push(span);
    if (this.#waiting.length >= batchMax && !this.#isAway) void this.#send();
    else this.#timer ??= this.#options.clock.setTimer(pauseMs, () => void this.#send());
  }

  /** Sends what waits, as far as one batch goes, and closes the connection. */
  async close(): Promise<void> {
    await this.#send();
    this.#timer?.cancel();
    this.#client?.close();
  }

  async #send(): Promise<void> {
    if (this.#isSending || this.#waiting.length === 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isSending = true;
    const { log, authority, resource } = this.#options;
    const batch = this.#waiting.splice(0, batchMax);
    const failure = await this.#export(encodeSpans(resource, batch)).catch((error: Error) => error.message);
    this.#isSending = false;
    if (failure !== undefined && !this.#isAway)
      log.warn("failed to send traces to the collector (logged once per outage)", {
        address: authority,
        error: failure,
      });
    this.#isAway = failure !== undefined;
    if (this.#waiting.length > 0)
      this.#timer ??= this.#options.clock.setTimer(this.#isAway ? pauseMs : 0, () => void this.#send());
  }

  /** Returns why the collector did not take the request. */
  async #export(request: Uint8Array): Promise<string | undefined> {
    const { clock, authority, connect } = this.#options;
    if (!this.#client?.isUsable) this.#client = new GrpcClient(await connect(), { clock, authority });
    const client = this.#client;
    return new Promise((resolve) => {
      client.unary(exportPath, request, { timeoutMs }, (result) => resolve(result.ok ? undefined : result.message));
    });
  }
}
