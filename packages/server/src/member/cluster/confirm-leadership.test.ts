import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberCore } from "../member-core.ts";
import type { ReadDone } from "../requests/read-queue.ts";
import { confirmLeadership } from "./confirm-leadership.ts";

/** Calls `confirmLeadership` for a leader of term 2, and applies `change` to its state while the read is in flight. */
function confirmAfter(change: { isSelf?: boolean; term?: number }, error?: Error): Promise<boolean> {
  const read = (done: ReadDone) => {
    Object.assign(leader, change);
    done(error);
  };
  const leader = { isSelf: true, term: 2 };
  return confirmLeadership({ leader, requests: { linearizableRead: read } } as MemberCore);
}

test("leadership is confirmed only if the member is still leader in the same term after a linearizable read", async () => {
  assert.equal(await confirmAfter({}), true);
  assert.equal(await confirmAfter({ isSelf: false }), false);
  assert.equal(await confirmAfter({ term: 4 }), false);
});

test("leadership is not confirmed if the read fails", async () => {
  assert.equal(await confirmAfter({}, new Error("timeout")), false);
});
