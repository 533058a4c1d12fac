/** Reads the results of Go tests, and compares them with the expected failures. */

/** How a test or a subtest has ended. */
export interface Result {
  /** The test's name. A subtest's has slashes. */
  readonly name: string;
  readonly outcome: "PASS" | "FAIL" | "SKIP";
}

/**
 * Returns the results in the output of one test with `-test.v`, its own first. A test that has not reported, as after a
 * panic or a timeout, has failed. So has one whose program fails afterwards, unless that only finds goroutines: some
 * tests signal a member without awaiting its exit, which in a run of the whole package comes during the next test.
 */
export function resultsOf(
  test: string,
  { code, stdout, stderr = "" }: { readonly code: number; readonly stdout: string; readonly stderr?: string },
): Result[] {
  const reported = Array.from(stdout.matchAll(/^\s*--- (PASS|FAIL|SKIP): (\S+) \(/gm), ([, outcome, name]) => ({
    name: name!,
    outcome: outcome as Result["outcome"],
  }));

  const onlyLeaks = stdout.endsWith("\nPASS\n") && stderr.includes("Unexpected goroutines running after all test(s).");
  const isOrderly = code === 0 || onlyLeaks;
  const own = isOrderly ? reported.find(({ name }) => name === test) : undefined;
  return [own ?? { name: test, outcome: "FAIL" }, ...reported.filter(({ name }) => name.startsWith(`${test}/`))];
}

/**
 * Returns the surprises among the results of one test. `expected` names the tests that fail, or the subtests for whose
 * sake they do.
 */
export function surprisesIn(results: readonly Result[], expected: readonly string[]): string[] {
  const contains = (outer: string, inner: string) => `${inner}/`.startsWith(`${outer}/`);
  const failed = results.filter(({ outcome }) => outcome === "FAIL").map(({ name }) => name);
  const causes = failed.filter((name) => !failed.some((other) => other !== name && contains(name, other)));

  const unexpected = causes.filter((name) => !expected.some((one) => contains(one, name)));
  const passing = expected.filter((name) => contains(results[0]!.name, name) && !failed.includes(name));
  return [...unexpected.map((name) => `${name} failed`), ...passing.map((name) => `${name} no longer fails`)];
}

/** Returns the counts of a suite's results, as `works-with.md` gives them. */
export function summaryOf(results: readonly Result[], leftOutCount: number): string {
  const tests = results.filter(({ name }) => !name.includes("/"));
  const count = (some: readonly Result[], wanted: Result["outcome"]) =>
    some.filter(({ outcome }) => outcome === wanted).length;

  return (
    `${count(tests, "PASS")} pass (${count(results, "PASS")} with subtests), ${count(tests, "FAIL")} fail, ` +
    `${count(tests, "SKIP")} skip, ${leftOutCount} left out`
  );
}
