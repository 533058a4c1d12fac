import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdError } from "@etcd-ts/client";
import { wireErrors } from "@etcd-ts/proto";
import { describeFailedLogins, isCallersFault } from "./login-failure.ts";

const summaryOf = (...errors: Error[]) => describeFailedLogins(errors.map((error) => ({ endpoint: "a:1", error })));
const noLeader = new EtcdError(wireErrors.noLeader);

test("a password for a user that has none is the caller's fault, and a missing leader is not", () => {
  assert.ok(isCallersFault(new EtcdError(wireErrors.noPasswordUser)));
  assert.ok(!isCallersFault(noLeader));
});

test("a failed login leads to disaster recovery only if every member says that it has no leader", () => {
  assert.match(summaryOf(noLeader, new EtcdError(wireErrors.timeout, { cause: noLeader })), /disaster/);

  for (const status of [wireErrors.timeout, wireErrors.writesPaused, wireErrors.noSpace]) {
    const summary = summaryOf(noLeader, new EtcdError(status));
    assert.ok(summary.includes(status.text));
    assert.doesNotMatch(summary, /disaster|lost/);
  }
});
