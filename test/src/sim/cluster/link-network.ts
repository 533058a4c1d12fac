/**
 * Simulates the HTTP connections between peer ports. The real peer transport runs on them, so headers, refusals,
 * reconnects and timeouts are those of a real member. A cut link drops packets silently, and an address without a
 * process refuses connections.
 */
import type { Clock, Logger } from "@etcd-ts/server";
import {
  type ArrivedRequest,
  type LinkHeaders,
  type LinkRequest,
  type LinkResponse,
  type PeerConnector,
  type PeerEndpoint,
  type StreamEvents,
  silenceReason,
} from "@etcd-ts/server/testing";

/** Maximum latency of a packet. Arrival times are multiples of it, so that many packets share one step of the clock. */
const latencyMs = 10;
const connectTimeoutMs = 2_000;

type StreamEnd = Parameters<StreamEvents["onEnd"]>[0];

/** The peer port of one process. */
export interface Listener {
  readonly endpoint: PeerEndpoint;
  readonly log: Logger;
}

/** Returns the host name of a URL or of `host:port`. */
export function hostOf(url: string): string {
  return /^(?:\w+:\/\/)?([^:/]*)/.exec(url)![1]!;
}

/** The listeners of one simulation by host name, and the links between them. */
export class LinkNetwork {
  readonly listeners = new Map<string, Listener>();
  readonly streams = new Set<Stream>();
  /** The hosts on one side of the network partition. All other hosts are on the other side. */
  isolated: ReadonlySet<string> = new Set();
  /** The hosts that are disconnected from all other hosts and from the shared storage. */
  readonly unplugged = new Set<string>();
  /** Returns the extra delay of the next request or response: infinity loses it. */
  nextDelayMs: () => number = () => 0;
  /** The time that a streamed request, such as a snapshot, takes to reach a host. By default, it takes none. */
  readonly uploadMs = new Map<string, number>();
  /** Called when a host has begun to handle a request, and when it has finished, so that a fault can strike there. */
  onStep: (path: string, hosts: readonly string[]) => void = () => {};
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns whether packets pass between two hosts. */
  reaches(from: string, to: string): boolean {
    if (from === to) return true;
    if (this.unplugged.has(from) || this.unplugged.has(to)) return false;
    return this.isolated.has(from) === this.isolated.has(to);
  }

  /** Calls `arrive` after the network latency, to simulate a packet that is sent now. Packets keep their order. */
  deliver(arrive: () => void): void {
    this.#clock.setTimer(latencyMs - (this.#clock.nowMs() % latencyMs), arrive);
  }

  /** Closes the listener and the connections of a host whose process has ended. */
  leave(host: string): void {
    this.listeners.delete(host);
    for (const stream of this.streams) {
      if (stream.route.from === host) stream.close();
      if (stream.route.to === host) stream.closeAtServer();
    }
  }
}

/** The two hosts of a connection, and the clock of the process that has opened it. */
interface Route {
  readonly network: LinkNetwork;
  readonly clock: Clock;
  readonly from: string;
  readonly to: string;
}

/**
 * Returns the `PeerConnector` for a process's outgoing requests and streams. It sends nothing once the process's clock
 * has ended.
 */
export function connectorOf(origin: Omit<Route, "to">): PeerConnector {
  return {
    openStream: (url, request, events) => new Stream({ ...origin, to: hostOf(url) }, { ...request, events }),
    request: (url, request) => exchange({ ...origin, to: hostOf(url) }, request),
    close() {},
  };
}

function exchange(route: Route, request: LinkRequest): Promise<LinkResponse> {
  const { network, clock, from, to } = route;
  const travel = () =>
    new Promise<void>((resolve) => {
      const delayMs = network.reaches(from, to) ? network.nextDelayMs() : Number.POSITIVE_INFINITY;
      if (delayMs === 0) network.deliver(() => clock.endOfTurn(resolve));
      else if (Number.isFinite(delayMs)) clock.setTimer(delayMs, resolve);
    });

  const roundTrip = async () => {
    const uploadMs = request.body instanceof Uint8Array ? 0 : (network.uploadMs.get(to) ?? 0);
    if (uploadMs > 0) await new Promise<void>((resolve) => clock.setTimer(uploadMs, resolve));

    await travel();
    const listener = network.listeners.get(to);
    if (listener === undefined) throw Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });

    const { body } = request;
    const { endpoint, log } = listener;
    const arrived = arrivalOf(request, from);
    const handling =
      body instanceof Uint8Array ? endpoint.onRequest(arrived, body) : endpoint.onUpload(arrived, copies(body));
    network.onStep(arrived.path, [from, to]);
    const response = await handling.catch((error) => log.debug("a peer handler failed", { error }));
    const isSent = network.listeners.get(to) === listener;
    network.onStep(arrived.path, [from, to]);

    await travel();
    if (response === undefined || !isSent) throw new Error("connection reset");
    return { ...response, headers: inLowerCase(response.headers) };
  };

  return new Promise((resolve, reject) => {
    const timeoutMs = network.reaches(from, to) ? request.timeoutMs : Math.min(request.timeoutMs, connectTimeoutMs);
    const timer = clock.setTimer(timeoutMs, () => reject(new Error("request timed out")));
    roundTrip()
      .then(resolve, reject)
      .finally(() => timer.cancel());
  });
}

interface StreamRequest extends Pick<LinkRequest, "path" | "headers"> {
  readonly silenceMs: number;
  readonly events: StreamEvents;
}

/**
 * A streaming HTTP response. As with TCP, data written during a partition arrives afterwards, unless the reader has
 * timed out.
 */
class Stream {
  readonly route: Route;
  readonly #request: StreamRequest;
  /** The events for the stream's reader that have not crossed the link yet. */
  readonly #backlog: (() => void)[] = [];
  #deadlineMs: number;
  #hasEnded = false;
  /** A callback that notifies the stream's writer that the reader has disconnected. */
  #detach: (() => void) | undefined;

  constructor(route: Route, request: StreamRequest) {
    const { network, clock, from, to } = route;
    this.route = route;
    this.#request = request;
    this.#deadlineMs = clock.nowMs() + connectTimeoutMs;

    network.streams.add(this);
    this.#watchSilence();
    if (network.reaches(from, to)) network.deliver(() => clock.endOfTurn(() => this.#accept()));
  }

  close(): void {
    this.#end({});
  }

  closeAtServer(): void {
    this.#detach = undefined;
    this.#send(() => this.#end({}));
  }

  #accept(): void {
    if (this.#hasEnded) return;
    const { network, from, to } = this.route;
    const { events } = this.#request;

    const outcome = network.listeners.get(to)?.endpoint.onStream(arrivalOf({ ...this.#request, method: "GET" }, from));
    if (outcome === undefined) return this.#end({ error: new Error("connection refused"), nobodyListens: true });
    if ("refusal" in outcome)
      return this.#end({ refusal: { ...outcome.refusal, headers: inLowerCase(outcome.refusal.headers) } });

    this.#send(() => events.onOpen(inLowerCase(outcome.headers)));
    this.#detach = outcome.attach({
      queuedBytes: 0,
      close: () => this.closeAtServer(),
      write: (pieces) => {
        const { buffer, byteOffset, length } = Buffer.concat(pieces);
        this.#send(() => events.onData(new Uint8Array(buffer, byteOffset, length)));
      },
    });
  }

  #send(event: () => void): void {
    const { network, clock, from, to } = this.route;
    if (!this.#hasEnded) this.#backlog.push(event);
    if (!network.reaches(from, to)) return;

    network.deliver(() => {
      this.#deadlineMs = clock.nowMs() + this.#request.silenceMs;
      for (const run of this.#backlog.splice(0)) if (!this.#hasEnded) run();
      if (!this.#hasEnded || !network.streams.delete(this)) return;
      this.#detach?.();
    });
  }

  #watchSilence(): void {
    if (this.#hasEnded) return;
    const leftMs = this.#deadlineMs - this.route.clock.nowMs();
    if (leftMs > 0) this.route.clock.setTimer(leftMs, () => this.#watchSilence());
    else this.#end({ error: new Error(silenceReason) });
  }

  #end(end: StreamEnd): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.route.clock.endOfTurn(() => this.#request.events.onEnd(end));

    if (this.#detach === undefined) this.route.network.streams.delete(this);
    else this.#send(() => {});
  }
}

function arrivalOf({ method, path, headers }: Omit<ArrivedRequest, "remoteAddress">, from: string): ArrivedRequest {
  return { method, path: path.split("?")[0]!, headers: inLowerCase(headers), remoteAddress: from };
}

function inLowerCase(headers: LinkHeaders): LinkHeaders {
  const lowered: Record<string, string | undefined> = {};
  for (const name in headers) lowered[name.toLowerCase()] = headers[name];
  return lowered;
}

async function* copies(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) yield piece.slice();
}
