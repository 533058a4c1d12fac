/**
 * Replaces `node:test` in a frozen build. It collects the tests of a file without running them, so that one process can
 * run any test, alone and any number of times. It has only the features that the unit tests use.
 */
import { mock } from "node:test";

export { mock };

/** A test of a loaded file. */
export interface RegisteredTest {
  readonly title: string;
  /** Runs the test and its cleanups. Rejects if it fails. */
  run(): Promise<void>;
}

let registered: RegisteredTest[] = [];
let loads = 0;

/** Evaluates a test file again, and returns its tests. The modules that it imports are evaluated only once. */
export async function loadTests(url: string): Promise<readonly RegisteredTest[]> {
  registered = [];
  await import(`${url}?load=${++loads}`);
  return registered;
}

/** Registers a test. Options between the title and the body are ignored. */
export function test(title: string, ...rest: readonly unknown[]): void {
  const body = rest.at(-1) as (context: object) => unknown;

  const run = async () => {
    const cleanUps: (() => unknown)[] = [];
    try {
      await body({ name: title, mock, diagnostic() {}, after: (cleanUp: () => unknown) => cleanUps.push(cleanUp) });
    } finally {
      for (const cleanUp of cleanUps) await cleanUp();
      mock.reset();
    }
  };
  registered.push({ title, run });
}

export { test as it };

/** Registers the tests of a group, without the group's title. */
export function describe(_title: string, body: () => void): void {
  body();
}
