/**
 * The definition of a suite: named checks of real processes, which `runSuite` selects, runs and reports. A suite's `run.ts` is
 *
 *     export const main = defineSuite({
 *       name: "example",
 *       options: { seed: 1 },
 *       checks: ({ options }) => [{ name: "restore", needs: ["rclone"], run: ({ dir }) => checkRestore(dir, options.seed) }],
 *     });
 */
import type { Tool } from "./tools.ts";

/** A suite's own options with their defaults. The default's type makes an option a flag, a whole number or a text. */
export type OptionDefaults = Readonly<Record<string, boolean | number | string>>;

/** The values of a suite's options, after the command line is applied. */
export type OptionValues<Defaults extends OptionDefaults> = {
  readonly [Name in keyof Defaults]: Defaults[Name] extends boolean
    ? boolean
    : Defaults[Name] extends number
      ? number
      : string;
};

/** A list of checks and the command line that it accepts, in addition to `--only`, `--sample`, `--list` and `--jobs`. */
export interface Suite<Defaults extends OptionDefaults = OptionDefaults> {
  readonly name: string;
  readonly options?: Defaults;
  /** Whether arguments that are not options are accepted. Default: they are an error. */
  readonly allowPositionals?: boolean;
  /** The arguments that are not options, as `--help` shows them. */
  readonly usage?: string;
  /** How many checks run at the same time, unless `--jobs` says otherwise. Default: 1. */
  readonly concurrency?: number;
  /** Returns all checks, in the order in which they start. It must start nothing: use `fixture`. Throws on a wrong command line. */
  checks(context: SuiteContext<Defaults>): readonly Check[] | Promise<readonly Check[]>;
}

/** The command line of a run, and the means to share a resource between checks. */
export interface SuiteContext<Defaults extends OptionDefaults = OptionDefaults> {
  readonly options: OptionValues<Defaults>;
  readonly positionals: readonly string[];
  readonly isSample: boolean;
  /** Returns a getter that calls `open` on first use. The programs and resources of `open` are released only after the last check. */
  readonly fixture: <T>(open: (resources: Resources) => Promise<T>) => () => Promise<T>;
}

/** One named check, which passes unless `run` throws or exceeds its time limit. */
export interface Check {
  /** The check's name, which must be unique within the suite. */
  readonly name: string;
  /** The tools that the check requires. If one is missing, the check fails without running. */
  readonly needs?: readonly Tool[];
  /** Whether `--sample` runs it. Default: true. */
  readonly isInSample?: boolean;
  /** Whether it runs only if `--only` selects it. Default: false. */
  readonly isOnDemand?: boolean;
  /** Whether no other check may run at the same time. Such checks run first. Default: false. */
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
  /** An empty folder, which is removed afterwards. */
  readonly dir: string;
  /** Registers a cleanup, which also runs after a failure or timeout. The last one registered runs first. */
  readonly defer: (cleanUp: () => unknown) => void;
}

/** The runner's services for one check. Every `Program` that the check started is killed when it ends. */
export interface CheckContext extends Resources {
  /** The parts that `--only` selected. Empty if the check runs whole. */
  readonly parts: readonly string[];
  /** Prints a line of progress, with the check's name if others run at the same time. */
  readonly print: (line: string) => void;
}
