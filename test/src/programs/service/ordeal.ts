/** Runs three instances of the example service through deploys and faults, and checks their logs. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../harness/index.ts";
import { jobsOf, missedIn, overtaken, type Period, repeated, ticksOf } from "./history.ts";
import { Instance, type InstanceOptions } from "./instance.ts";

const skewsSeconds = [-1, 0, 1];
/** Longer than the TTL of the service's lock, so that a frozen holder loses it. */
const freezeMs = 14_000;
const outageMs = 5_000;

/** The service and its store. */
export interface OrdealOptions extends Omit<InstanceOptions, "skewSeconds"> {
  readonly tickCount: number;
  readonly print: (line: string) => void;
  /** Kills the database or all members, and starts them again after `whileDown`. */
  restartStore(whileDown: () => Promise<void>): Promise<void>;
}

/** Starts three instances at once, with clocks that are up to 2 s apart. */
export function startThree(options: Omit<InstanceOptions, "skewSeconds">): Promise<Instance[]> {
  return Promise.all(skewsSeconds.map((skewSeconds) => Instance.start({ ...options, skewSeconds })));
}

/** One run of the service. Every step ends when the service works again. */
export class Ordeal {
  readonly #running: Instance[];
  readonly #all: Instance[];
  readonly #deploys: Period[] = [];
  readonly #freezes: Period[] = [];

  private constructor(instances: readonly Instance[]) {
    this.#running = [...instances];
    this.#all = [...instances];
  }

  /** Repeats all steps until `tickCount` ticks have run. Returns a summary, or throws if a guarantee was broken. */
  static async run(options: OrdealOptions): Promise<string> {
    const ordeal = new Ordeal(await startThree(options));
    const steps = Object.entries({
      "rolling deploy": () => ordeal.#deploy(),
      "kill the lock's holder": () => ordeal.#kill(),
      "freeze the lock's holder": () => ordeal.#freeze(),
      "restart the store": () => options.restartStore(() => sleep(outageMs)),
    });

    let roundCount = 0;
    await ordeal.#recovered();
    for (; ticksOf(ordeal.#events).length < options.tickCount; roundCount++) {
      for (const [name, step] of steps) {
        options.print(`${ticksOf(ordeal.#events).length} ticks: ${name}`);
        await step();
        await ordeal.#recovered();
      }
    }

    await Promise.all(ordeal.#running.map(stopGracefully));
    return `${roundCount} rounds of ${steps.length} steps, ${ordeal.#check()}`;
  }

  get #events() {
    return this.#all.flatMap(({ events }) => events);
  }

  async #replace(instance: Instance): Promise<void> {
    const successor = await Instance.start(instance.options);
    this.#running[this.#running.indexOf(instance)] = successor;
    this.#all.push(successor);
  }

  /** Stops each instance in the middle of its locked job, and replaces it. */
  async #deploy(): Promise<void> {
    const fromMs = Date.now();
    for (const instance of [...this.#running]) {
      await eventually("the instance holds the lock", async () => instance.isHolder || undefined);
      await stopGracefully(instance);
      await this.#replace(instance);
    }
    this.#deploys.push({ fromMs, toMs: Date.now() });
  }

  async #kill(): Promise<void> {
    const holder = await this.#holder();
    await holder.program.kill("SIGKILL");
    await this.#replace(holder);
  }

  async #freeze(): Promise<void> {
    const { child } = (await this.#holder()).program;
    const fromMs = Date.now();
    child.kill("SIGSTOP");
    await sleep(freezeMs);
    child.kill("SIGCONT");
    this.#freezes.push({ fromMs, toMs: Date.now() });
  }

  #holder(): Promise<Instance> {
    return eventually("an instance holds the lock", async () => this.#running.find(({ isHolder }) => isHolder));
  }

  /** Waits until every instance has run the locked job again, and a tick that was due after this call has run. */
  async #recovered(): Promise<void> {
    const sinceMs = Date.now();
    const hasWorked = ({ events }: Instance) =>
      events.some(({ event, time }) => event === "invoices begin" && time > sinceMs);
    const hasTicked = () => ticksOf(this.#events).some((tick) => tick > sinceMs + 3_000);

    for (const { program } of this.#running) assert.ok(program.alive, `an instance has exited: ${program.stderr}`);
    await eventually(
      "the service works",
      async () => (this.#running.every(hasWorked) && hasTicked()) || undefined,
      60_000,
    );
  }

  #check(): string {
    const events = this.#events;
    const ticks = ticksOf(events);
    const tokens = events.filter(({ event }) => event === "report").map(({ token }) => token!);
    const jobs = jobsOf(events);
    const missedInDeploys = this.#deploys.flatMap((deploy) => missedIn(ticks, deploy));
    const wasFrozen = (job: Period) =>
      this.#freezes.some(({ fromMs, toMs }) => job.fromMs < toMs && job.toMs >= fromMs);

    assert.deepEqual(repeated(ticks), [], "ticks that ran twice");
    assert.deepEqual(repeated(tokens), [], "fencing tokens that two ticks shared");
    assert.deepEqual(missedInDeploys, [], "ticks that a deploy missed");
    assert.deepEqual(
      overtaken(jobs).filter((job) => !wasFrozen(job)),
      [],
      "locked jobs that overlapped without a freeze",
    );

    const missed = missedIn(ticks, { fromMs: Math.min(...ticks), toMs: Math.max(...ticks) });
    return (
      `${ticks.length} ticks, none twice, ${missed.length} missed in faults and none in deploys; ` +
      `${jobs.length} locked jobs, of which ${overtaken(jobs).length} frozen ones were overtaken`
    );
  }
}

async function stopGracefully({ program }: Instance): Promise<void> {
  assert.deepEqual(await program.kill("SIGTERM"), { code: 0, signal: null }, program.stderr);
}
