/** Work that can be interrupted: a generator that yields between slices and returns its result. */
export type Slices<Result> = Generator<undefined, Result, void>;

/** Runs all remaining slices without a pause, and returns the result. */
export function atOnce<Result>(slices: Slices<Result>): Result {
  for (;;) {
    const step = slices.next();
    if (step.done === true) return step.value;
  }
}
