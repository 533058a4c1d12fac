import assert from "node:assert/strict";
import { test } from "node:test";
import { type Passwords, PasswordsBusyError } from "../../ports/index.ts";
import { PasswordChecks } from "./password-checks.ts";

/**
 * Returns PasswordChecks over a fake hasher whose checks complete only in `finish`. A password matches a hash with the
 * same text.
 */
function fixture() {
  const running: (() => void)[] = [];
  let started = 0;
  const slow: Passwords = {
    hash: (password) => Promise.resolve(password),
    matches: (password, hash) => {
      started++;
      return new Promise((resolve) => running.push(() => resolve(password === hash)));
    },
  };
  const checks = new PasswordChecks(slow, { runningMax: 2, waitingMax: 64 });
  /** Finishes checks until none is pending. */
  const finish = async () => {
    for (await idle(); running.length > 0; await idle()) running.shift()!();
  };
  return { checks, finish, count: () => started, atOnce: () => running.length };
}

const idle = () => new Promise(setImmediate);

test("identical password checks are merged, and successful ones are cached", async () => {
  const { checks, finish, count } = fixture();
  const same = [checks.matches("a", "a"), checks.matches("a", "a"), checks.matches("b", "a")];
  await finish();
  assert.deepEqual(await Promise.all(same), [true, true, false]);
  assert.equal(count(), 2);
  assert.equal(await checks.matches("a", "a"), true);
  assert.equal(count(), 2);
  const wrongAgain = checks.matches("b", "a");
  await finish();
  assert.equal(await wrongAgain, false);
  assert.equal(count(), 3);
});

test("the number of concurrent password checks is limited, and queued checks of disconnected clients are skipped", async () => {
  const { checks, finish, count, atOnce } = fixture();
  let isGone = false;
  const first = Array.from({ length: 3 }, (_, i) => checks.matches(`${i}`, `${i}`));
  const late = Array.from({ length: 10 }, (_, i) => checks.matches(`late ${i}`, "", () => !isGone));
  const joined = [checks.matches("both", "both", () => !isGone), checks.matches("both", "both")];
  await idle();
  assert.equal(atOnce(), 2);
  isGone = true;
  await finish();
  assert.deepEqual(await Promise.all(first), [true, true, true]);
  assert.deepEqual(new Set(await Promise.all(late)), new Set([false]));
  assert.deepEqual(await Promise.all(joined), [true, true]);
  assert.ok(count() <= 5);
});

test("the queue of password checks is bounded, and a check that was rejected because the queue was full can be retried", async () => {
  const { checks, finish } = fixture();
  const refused: string[] = [];
  const many = Array.from({ length: 70 }, async (_, i) => {
    try {
      await checks.matches(`${i}`, `${i}`);
    } catch (error) {
      assert.ok(error instanceof PasswordsBusyError);
      refused.push(`${i}`);
    }
  });
  await finish();
  await Promise.all(many);
  assert.equal(refused.length, 4);
  const again = checks.matches(refused[0]!, refused[0]!);
  await finish();
  assert.equal(await again, true);
});
