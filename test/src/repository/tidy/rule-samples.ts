/**
 * Test helpers that run a tidy rule on small in-memory files, on which it must fail or pass. A rule that is never seen
 * to fail may check nothing, so every rule's test is a list of such samples.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSource, type Rule } from "./source.ts";

/**
 * An in-memory file and its expected findings. Each finding is written as a line number followed by the start of the
 * message.
 */
export interface Sample {
  readonly name: string;
  readonly path: string;
  readonly text: string;
  readonly expected: readonly string[];
}

/**
 * Declares one test per sample, titled with `label` and the sample's name, which compares the rule's findings with
 * `expected`.
 */
export function testSamples(label: string, rule: Rule, samples: readonly Sample[]): void {
  for (const { name, path, text, expected } of samples) {
    test(`${label} ${name}`, () => {
      const found = rule(parseSource(path, text));
      const seen = found.map(({ line, message }, index) => {
        const wanted = expected[index];
        const whole = `${line} ${message}`;
        return wanted !== undefined && whole.startsWith(wanted) ? wanted : whole;
      });
      assert.deepEqual(seen, expected);
    });
  }
}
