/**
 * The client load during faults. A few clients each keep one request in flight on a random member, and switch to
 * another member after an error. They send the same kinds of request as the simulation: puts, deletes, transactions,
 * reads of all kinds, leases and compactions.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { RequestOp } from "@etcd-ts/proto";
import type { SeededRandom } from "../../harness/index.ts";
import { type CallSpec, createPlan, requestOf, type Step, type UnrecordedSpec } from "../../sim/index.ts";
import { forgetEtcdsMistake, withoutEtcdsMistakes } from "./etcd-mistakes.ts";
import { bystanderPrefix, type Recorder, type Seat } from "./recorder.ts";

const clientCount = 6;
const pauseMs = 12;
const timeoutMs = 2_000;
/**
 * The length in seconds of the generated schedule of requests. It is long enough that no round runs out of requests.
 */
const planSeconds = 3_000;
const afterBystander = Uint8Array.of(bystanderPrefix.charCodeAt(0) + 1);

/** Dependencies and settings of the workload that runs during a chaos test. */
export interface LoadParts {
  readonly recorder: Recorder;
  readonly random: SeededRandom;
  readonly seed: number;
  /** Whether the load also goes to Go etcd members. */
  readonly hasEtcd: boolean;
  /** Returns the connection to any running member, if there is one. */
  pick(): Seat | undefined;
}

/** Generates the client load, starting on construction. */
export class Load {
  readonly #parts: LoadParts;
  readonly #specs: Iterator<{ spec: Spec; step: number }>;
  readonly #clients: Promise<void>[];
  #isStopped = false;

  constructor(parts: LoadParts) {
    this.#parts = parts;
    this.#specs = specsOf(parts.seed);
    this.#clients = Array.from({ length: clientCount }, () => this.#run());
  }

  /** Stops the load and waits for the last responses. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  async #run(): Promise<void> {
    const { recorder, random, hasEtcd } = this.#parts;
    let seat = this.#parts.pick();
    while (!this.#isStopped) {
      await sleep(random.below(2 * pauseMs));
      const next = this.#specs.next();
      if (next.done === true) return;
      if (seat === undefined || random.below(20) === 0) seat = this.#parts.pick();
      if (seat === undefined) continue;
      const { spec, step } = next.value;
      const drawn = requestOf(spec, recorder);
      if (drawn.kind === "delete") spareBystander({ requestDeleteRange: drawn.request });
      if (drawn.kind === "txn") spareBystander({ requestTxn: drawn.request });
      const asked = hasEtcd ? withoutEtcdsMistakes(drawn) : drawn;
      if (asked === undefined) continue;
      const call = await recorder.send(asked, { seat, step, timeoutMs });
      if (hasEtcd) forgetEtcdsMistake(call);
      if (call.error !== undefined) seat = this.#parts.pick();
    }
  }
}

/** Changes deletes of the whole key space to start after the `Bystander` client's keys, so that those survive. */
function spareBystander({ requestDeleteRange, requestTxn }: Partial<RequestOp>): void {
  if (requestDeleteRange?.key[0] === 0) requestDeleteRange.key = afterBystander;
  if (requestTxn !== undefined) [...requestTxn.success, ...requestTxn.failure].forEach(spareBystander);
}

type Spec = Exclude<CallSpec, UnrecordedSpec>;

/** Yields the requests of a generated schedule, without HashKV calls and with few compactions. */
function* specsOf(seed: number): Iterator<{ spec: Spec; step: number }> {
  const { steps } = createPlan({ seed, seconds: planSeconds, hosts: 1 });
  for (const { what, number } of steps) {
    if (!isCall(what)) continue;
    if (what.kind === "hashKv" || (what.kind === "compact" && number % 50 !== 0)) continue;
    yield { spec: what, step: number };
  }
}

const callKinds = new Set<string>([
  ...["range", "put", "delete", "txn", "compact", "grant", "revoke", "keepAlive", "timeToLive", "leases", "hashKv"],
]);

function isCall(what: Step["what"]): what is Spec {
  return callKinds.has(what.kind);
}
