/**
 * Sends spans to an OpenTelemetry collector in batches. An unavailable or slow collector only causes lost spans: new
 * spans are dropped when `waitingMax` are queued, and a failed batch is not retried.
 */
import { type ByteStream, GrpcClient } from "@etcd-ts/wire";
import type { Clock, Logger, Timer } from "../../ports/index.ts";
import { type Attributes, encodeSpans, exportPath, type Span } from "./otlp.ts";

/** Queue size, batch size, batch delay and timeout, as in OpenTelemetry's own exporters. */
const waitingMax = 2048;
const batchMax = 512;
const pauseMs = 5_000;
const timeoutMs = 10_000;

/** The collector connection, and the resource attributes that describe this server. */
export interface SpanExporterOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly authority: string;
  connect(): Promise<ByteStream>;
  readonly resource: Attributes;
}

/** Queues spans and exports them in batches. */
export class SpanExporter {
  readonly #options: SpanExporterOptions;
  #waiting: Span[] = [];
  #client: GrpcClient | undefined;
  #timer: Timer | undefined;
  #isSending = false;
  /** Whether the last batch failed to export. It is tracked so that an outage is logged only once. */
  #isAway = false;

  constructor(options: SpanExporterOptions) {
    this.#options = options;
  }

  /** Whether the queue has room for another span. */
  get hasRoom(): boolean {
    return this.#waiting.length < waitingMax;
  }

  /** Queues a span for export within a few seconds. Drops it if the queue is full. */
  add(span: Span): void {
    if (!this.hasRoom) return;
    this.#waiting.push(span);
    if (this.#waiting.length >= batchMax && !this.#isAway) void this.#send();
    else this.#timer ??= this.#options.clock.setTimer(pauseMs, () => void this.#send());
  }

  /** Sends at most one more batch, then closes the connection. */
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

  /** Sends an export request. Resolves to the error message, or to undefined on success. */
  async #export(request: Uint8Array): Promise<string | undefined> {
    const { clock, authority, connect } = this.#options;
    if (!this.#client?.isUsable) this.#client = new GrpcClient(await connect(), { clock, authority });
    const client = this.#client;
    return new Promise((resolve) => {
      client.unary(exportPath, request, { timeoutMs }, (result) => resolve(result.ok ? undefined : result.message));
    });
  }
}
