/** The messages between the suite and the process that runs its tests. */

/** The global through which instrumented code selects a mutant and records coverage. */
export interface MutantSwitch {
  /** The number of the active mutant, or `noMutant`. */
  active: number;
  /** Has a 1 at the number of each mutant whose original code has run. */
  readonly reached: Uint8Array;
}

/** The mutant number that selects the original code. */
export const noMutant = -1;

/** A request to evaluate a module, and to run one of the tests that it registers. */
export interface Trial {
  /** The module's path, relative to the build. */
  readonly file: string;
  /** The position of the test in the file. Default: no test runs. */
  readonly index?: number;
  readonly mutant: number;
  /** Whether the result includes `titles` and `reached`. */
  readonly isMeasured?: boolean;
}

/** The result of a trial. */
export interface TrialResult {
  /** The reason why the test failed, or undefined if it passed. */
  readonly failure?: string;
  readonly cpuMs: number;
  /** The titles of all tests in the file. */
  readonly titles?: readonly string[];
  /** The coverage of the trial, as in `MutantSwitch`. */
  readonly reached?: Uint8Array;
}
