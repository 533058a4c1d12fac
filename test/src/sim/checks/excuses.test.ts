import assert from "node:assert/strict";
import { test } from "node:test";
import { RaftInvariantError } from "@etcd-ts/raft";
import { AssertionError, DiskError } from "@etcd-ts/server/testing";
import { reportAssertions } from "./bugs.ts";
import { Excuses } from "./excuses.ts";

const expected = [{ name: "full disk", errorClass: DiskError, message: /ENOSPC/ }];
const write = { operation: "write", path: "/data" };

test("Excuses accepts and counts an expected error, even when it is the cause of another error", () => {
  const excuses = new Excuses();
  const cause = new DiskError("ENOSPC", write);

  assert.ok(excuses.accept(cause, expected));
  assert.ok(excuses.accept(new Error("the commit failed", { cause }), expected));
  assert.equal(excuses.summary(), "excused: full disk: 2");
});

test("an error of another class or with another message is not excused", () => {
  const excuses = new Excuses();

  assert.ok(!excuses.accept(new Error("ENOSPC"), expected));
  assert.ok(!excuses.accept(new DiskError("EIO", write), expected));
  assert.equal(excuses.summary(), "excused: nothing");
});

test("a bug is not excused, whether it wraps an expected error or is wrapped by one", () => {
  const excuses = new Excuses();
  const cause = new DiskError("ENOSPC", write);

  for (const Bug of [AssertionError, RaftInvariantError, TypeError, RangeError, ReferenceError]) {
    assert.ok(!excuses.accept(new Bug("a bug", { cause }), expected));
    assert.ok(!excuses.accept(new DiskError("ENOSPC", { ...write, cause: new Bug("a bug") }), expected));
    assert.ok(!excuses.accept(new AggregateError([cause, new Bug("a bug")]), expected));
  }
});

test("reportAssertions() reports a failed assertion even if its error is caught and ignored", async () => {
  const complaints: string[] = [];
  reportAssertions((text) => complaints.push(text));

  await Promise.reject(new AssertionError("in the server")).catch(() => {});
  await Promise.reject(new RaftInvariantError("in Raft")).catch(() => {});
  assert.match(complaints.join(), /in the server.*in Raft/s);
});
