import assert from "node:assert/strict";
import { test } from "node:test";
import { SimpleCallerTokens } from "./caller-tokens.ts";

/**
 * Returns the tokens of a fake member at applied index 10, which knows the token `abcdefghijklmnop.7` of user `u`.
 * Calling a function in `reads` completes one of the member's linearizable reads.
 */
function fixture({ hasEtcd34 = false } = {}) {
  const known = new Map([["abcdefghijklmnop.7", "u"]]);
  const reads: (() => void)[] = [];
  const auth = {
    store: { revision: 3 },
    tokens: { has: (token: string) => known.has(token), use: (token: string) => known.get(token) },
  };
  const member = {
    auth,
    appliedIndex: 10,
    linearizableRead: (done: () => void) => void reads.push(done),
    cluster: { hasEtcdBefore: () => hasEtcd34 },
  };
  return { known, reads, tokens: new SimpleCallerTokens(member as never, () => 0) };
}

test("a token from an entry that this member has not applied yet is checked after it has caught up", async () => {
  const { known, reads, tokens } = fixture();
  for (const token of ["abcdefghijklmnop.7", "bbbbbbbbbbbbbbbb.9", "no token", ""])
    assert.equal(tokens.learn(token), undefined);
  const learning = tokens.learn("bbbbbbbbbbbbbbbb.10");
  assert.equal(reads.length, 1);
  known.set("bbbbbbbbbbbbbbbb.10", "v");
  reads[0]!();
  await learning;
  assert.deepEqual(tokens.requesterOf("bbbbbbbbbbbbbbbb.10"), { username: "v", authRevision: 3 });
});

test("a token with an index far in the future is rejected after one linearizable read, without waiting for that index", async () => {
  const { reads, tokens } = fixture();
  const learning = tokens.learn("bbbbbbbbbbbbbbbb.999999999999999");
  reads[0]!();
  await learning;
  assert.equal(tokens.requesterOf("bbbbbbbbbbbbbbbb.999999999999999"), undefined);
});

test("in a cluster with etcd 3.4 members, a token is issued with its log index plus one, as 3.4 expects, and is accepted locally too", async () => {
  assert.equal(await fixture().tokens.issue("u", "abcdefghijklmnop.7"), "abcdefghijklmnop.7");
  const { tokens } = fixture({ hasEtcd34: true });
  assert.equal(await tokens.issue("u", "abcdefghijklmnop.7"), "abcdefghijklmnop.8");
  assert.equal(tokens.requesterOf("abcdefghijklmnop.8")?.username, "u");
  assert.equal(tokens.requesterOf("abcdefghijklmnop.9"), undefined);
});
