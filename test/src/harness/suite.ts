/**
 * The definition of a suite: named checks of real processes, which `runSuite` selects, runs and reports. A suite's
 * `run.ts` is
 *
 *     export const main = defineSuite({
 *       name: "example", options: { seed: 1 }, checks: ({ options }) => [{ name: "restore", needs: ["rclone"], run: ({
 *       dir }) => checkRestore(dir, options.seed) }],
 *     });
 */
import type { Tool } from "./tools.ts";

/**
 * A suite's own options with their defaults. The type of the default determines whether an option is a flag, an integer
 * or a string.
 */
export type OptionDefaults = Readonly<Record<string, boolean | number | string>>;

/** The values of a suite's options, after the command line is applied. */
export type OptionValues<Defaults extends OptionDefaults> = {
  readonly [Name in keyof Defaults]: Defaults[Name] extends boolean
    ? boolean
    : Defaults[Name] extends number
      ? number
      : string;
};

/**
 * A list of checks and the command line that it accepts, in addition to `--only`, `--sample`, `--list` and `--jobs`.
 */
export interface Suite<Defaults extends OptionDefaults = OptionDefaults> {
  readonly name: string;
  readonly options?: Defaults;
  /** Whether arguments that are not options are accepted. Default: they are an error. */
  readonly allowPositionals?: boolean;
  /** The syntax of the suite's positional arguments, as `--help` shows it. */
  readonly usage?: string;
  /** How many checks run at the same time, unless `--jobs` says otherwise. Default: 1. */
  readonly concurrency?: number;
  /**
   * Returns all checks, in the order in which they start. This method must not start anything itself; use `fixture` for
   * that. Throws if the command line is invalid.
   */
  checks(context: SuiteContext<Defaults>): readonly Check[] | Promise<readonly Check[]>;
}

/** The command line of a run, and the means to share a resource between checks. */
export interface SuiteContext<Defaults extends OptionDefaults = OptionDefaults> {
  readonly options: OptionValues<Defaults>;
  readonly positionals: readonly string[];
  readonly isSample: boolean;
  /**
   * Defines a fixture that checks share: returns a getter that calls `open` on first use. The programs and resources
   * that `open` acquires are released only after the last check.
   */
  readonly fixture: <T>(open: (resources: Resources) => Promise<T>) => () => Promise<T>;
}

/** One named check, which passes unless `run` throws or exceeds its time limit. */
export interface Check {
  /** The check's name, which must be unique within the suite. */
  readonly name: string;
  /** The tools that the check requires. If one is missing, the check fails without running. */
  readonly needs?: readonly Tool[];
  /** Whether this check runs with `--sample`. Default: true. */
  readonly isInSample?: boolean;
  /** Whether this check runs only when `--only` selects it. Default: false. */
  readonly isOnDemand?: boolean;
  /** Whether this check must run alone. Exclusive checks run before the others. Default: false. */
  readonly isExclusive?: boolean;
  /** Name of a group of checks that must run sequentially, for example because they change the same fixture. */
  readonly lane?: string;
  /** Steps that `--only` can select within the check, such as the faults of a chaos round. */
  readonly parts?: readonly string[];
  /** The time limit of `run`. Default: ten minutes. */
  readonly timeoutMs?: number;
  /** Runs the check. If the result is a string, it is printed after the check's name. */
  run(context: CheckContext): unknown;
}

/** The temporary folder and the cleanup of a check or fixture. */
export interface Resources {
  /** An empty temporary folder, which is removed when the check or fixture ends. */
  readonly dir: string;
  /** Registers a cleanup, which also runs after a failure or timeout. The last one registered runs first. */
  readonly defer: (cleanUp: () => unknown) => void;
}

/** The runner's services for one check. Every `Program` that the check started is killed when it ends. */
export interface CheckContext extends Resources {
  /** The parts of the check that `--only` selected. Empty if the whole check is to run. */
  readonly parts: readonly string[];
  /** Prints a line of progress. The line includes the check's name if other checks run at the same time. */
  readonly print: (line: string) => void;
}
