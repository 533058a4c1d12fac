/**
 * Runs the `FailureDetector` of one HTTP/2 connection: keeps its timer, sends its probes, and moves the calls.
 *
 * A probe is a linearizable count of one key. It needs no token, because etcd confirms its quorum before it authorizes
 * a read. Bounds: one probe in flight for each member, and none once the connection has no calls.
 */
import { errorCodeOfText, grpcCodes, needsQuorum, quorumProbe, services } from "@etcd-ts/proto";
import { type ClientCall, type GrpcClient, Metadata, type UnaryResult, type WireClock } from "@etcd-ts/wire";
import { FailureDetector, type ProbeResult, stepMs } from "./failure-detector.ts";

const probeOptions = { metadata: Metadata.of([["hasleader", "true"]]) };
/** The traffic from which a probe uses a second connection, because on a slow network it would queue behind that. */
const backlogBytes = 8 * 1024;

/** A call or stream whose connection is monitored. */
export interface MonitoredCall {
  /** The number of steps since its request was sent. Undefined while it expects no response. */
  waitedSteps: number | undefined;
  /** Whether a healthy member may never respond, as to a Lock call. One completed probe then ends the waiting. */
  readonly isOpenEnded: boolean;
  readonly sizeBytes: number;
  /** Called when the connection has become bad, and another member is preferred. */
  move(): void;
}

/** A way to reach a member with a probe. */
export interface ProbeRoute {
  open(): Promise<GrpcClient>;
}

/** The operations of the connection pool that a monitor needs. */
export interface MonitorPool {
  /** Returns the routes to all other members. */
  others(): readonly ProbeRoute[];
  /** Returns a new connection to the same member, which the caller must close. */
  bypass(): ProbeRoute & { close(): void };
  /** Makes new calls use `better` instead of `link`. */
  leave(link: GrpcClient, better: ProbeRoute | undefined): void;
}

/** Monitors the calls on one connection. */
export class LinkMonitor {
  /** The bytes that have arrived since the last step. */
  receivedBytes = 0;
  readonly #link: GrpcClient;
  readonly #clock: WireClock;
  readonly #pool: MonitorPool;
  readonly #detector = new FailureDetector<ProbeRoute>();
  readonly #calls = new Set<MonitoredCall>();
  readonly #probes = new Map<ProbeRoute, { call?: ClientCall }>();
  readonly #direct: ProbeRoute = { open: async () => this.#link };
  #bypass: ReturnType<MonitorPool["bypass"]> | undefined;
  #timer: { cancel(): void } | undefined;

  constructor(link: GrpcClient, clock: WireClock, pool: MonitorPool) {
    this.#link = link;
    this.#clock = clock;
    this.#pool = pool;
  }

  /** Whether the calls were moved, and the member has made no progress since. */
  get isBad(): boolean {
    return this.#detector.state === "bad";
  }

  /** Records that a call expects a response, and monitors the call until `remove`. */
  expect(call: MonitoredCall): void {
    call.waitedSteps ??= 0;
    this.#calls.add(call);
    this.#schedule();
  }

  /** Stops monitoring a call that has ended. */
  remove(call: MonitoredCall): void {
    this.#calls.delete(call);
  }

  /** Checks the member on behalf of the idle watches. Call it when another call has missed its deadline. */
  check(): void {
    for (const call of this.#calls) if (call.isOpenEnded) this.expect(call);
  }

  /** Records that the encoded request `message` has succeeded. */
  onSuccess(path: string, message: Uint8Array): void {
    if (this.#detector.isQuiet && needsQuorum(path, message)) this.#reset();
  }

  /** Releases the timer, the probes and the second connection, until the next `expect`. */
  stop(): void {
    this.#reset();
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#bypass?.close();
    this.#bypass = undefined;
  }

  #schedule(): void {
    // A step runs once pending input is read, which may include the awaited response.
    this.#timer ??= this.#clock.setTimer(stepMs, () => this.#clock.endOfTurn(() => this.#step()));
  }

  #step(): void {
    let waitedSteps = 0;
    let trafficBytes = this.receivedBytes;
    this.receivedBytes = 0;
    for (const call of this.#calls) {
      if (call.waitedSteps !== undefined) waitedSteps = Math.max(waitedSteps, ++call.waitedSteps);
      trafficBytes += call.sizeBytes;
    }

    const isIdle = this.#detector.state === "good" ? waitedSteps === 0 : this.#calls.size === 0;
    if (isIdle) return this.stop();
    this.#timer = undefined;
    this.#schedule();

    const action = this.#detector.step(waitedSteps);
    if (action === "none") return;
    if (action === "move") return this.#move();

    if (trafficBytes >= backlogBytes) this.#bypass ??= this.#pool.bypass();
    const own = trafficBytes >= backlogBytes ? this.#bypass! : this.#direct;
    this.#probe(own, (result) => this.#reportOwn(result));

    if (action !== "compare") return;
    for (const other of this.#pool.others()) this.#probe(other, (result) => this.#detector.reportOther(other, result));
  }

  #move(): void {
    this.#pool.leave(this.#link, this.#detector.best);
    for (const call of [...this.#calls]) call.move();
  }

  #reportOwn(result: ProbeResult): void {
    this.#detector.reportOwn(result);
    if (this.#detector.state !== "good") return;

    this.#reset();
    for (const call of this.#calls) if (call.isOpenEnded) call.waitedSteps = undefined;
  }

  /** Sends a probe, unless one is in flight on that route. A probe that `#reset` has cancelled is not reported. */
  #probe(route: ProbeRoute, report: (result: ProbeResult) => void): void {
    if (this.#probes.has(route)) return;
    const probe: { call?: ClientCall } = {};
    this.#probes.set(route, probe);

    const end = (result: ProbeResult): void => {
      if (this.#probes.get(route) !== probe) return;
      this.#probes.delete(route);
      report(result);
    };
    const send = (link: GrpcClient): void => {
      if (this.#probes.get(route) !== probe) return;
      probe.call = link.unary(services.KV.Range.path, quorumProbe, probeOptions, (result) => end(classify(result)));
    };
    route.open().then(send, () => end("failed"));
  }

  #reset(): void {
    this.#detector.reset();
    for (const [route, { call }] of this.#probes) {
      this.#probes.delete(route);
      call?.cancel();
    }
  }
}

function classify(result: UnaryResult): ProbeResult {
  if (result.ok || result.code === grpcCodes.permissionDenied) return "completed";
  if (result.code === grpcCodes.resourceExhausted) return "throttled";

  const code = errorCodeOfText(result.message);
  if (code === "userEmpty" || code === "authStoreUserEmpty") return "completed";
  return code === "noLeader" ? code : "failed";
}
