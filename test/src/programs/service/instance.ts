/** One process of an example application, with a clock of its own, and the events that it has logged. */
import { execFileSync } from "node:child_process";
import { Program } from "../../harness/index.ts";

/** One line of an example's log. `time` is on the machine's clock. */
export interface LoggedEvent {
  readonly event: string;
  readonly time: number;
  readonly tick?: string;
  readonly token?: number;
}

/** The program of an instance, its environment, and how far its clock is ahead. */
export interface InstanceOptions {
  readonly script: string;
  readonly env: Readonly<Record<string, string>>;
  readonly skewSeconds: number;
}

/** A running or ended instance. */
export class Instance {
  readonly program: Program;
  readonly options: InstanceOptions;

  private constructor(options: InstanceOptions) {
    const { script, env, skewSeconds } = options;
    this.options = options;
    this.program = new Program([process.execPath, script], { env: { ...env, ...skewed(skewSeconds) } });
  }

  /** Starts an instance, and resolves when its schedule runs. */
  static async start(options: InstanceOptions): Promise<Instance> {
    const instance = new Instance(options);
    await instance.program.until("ready", () => instance.events.find(({ event }) => event === "ready"));
    return instance;
  }

  /** The events so far. Other output, such as the scheduler's warnings, is left out. */
  get events(): LoggedEvent[] {
    const lines = this.program.stdout.split("\n").slice(0, -1);
    return lines
      .filter((line) => line.startsWith("{"))
      .map((line) => JSON.parse(line) as LoggedEvent)
      .map((event) => ({ ...event, time: event.time - 1000 * this.options.skewSeconds }));
  }

  /** Whether the instance is running its locked job. */
  get isHolder(): boolean {
    const last = this.events.findLast(({ event }) => event.startsWith("invoices "));
    return last?.event === "invoices begin";
  }
}

/** Returns the variables that shift the wall clock. The `faketime` command itself would not pass signals on. */
function skewed(seconds: number): Record<string, string> {
  if (seconds === 0) return {};

  const library = execFileSync("faketime", ["-m", "-f", "+0", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).trim();
  return { LD_PRELOAD: library, FAKETIME: `${seconds > 0 ? "+" : ""}${seconds}`, FAKETIME_DONT_FAKE_MONOTONIC: "1" };
}
