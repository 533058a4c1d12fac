// Tests the shortcuts of `Member`, and the parts that the member's ports and options size.
import assert from "node:assert/strict";
import { test } from "node:test";
import { noBytes } from "@etcd-ts/raft";
import { buckets, type ProcessMemory } from "../ports/index.ts";
import { Lifetime } from "./lifetime.ts";
import { createLocalState, type LocalState } from "./local-state.ts";
import type { MemberOptions } from "./member-options.ts";
import { encodeRequestId } from "./request-ids/client-request-id.ts";
import { BareHost, put } from "./testing/index.ts";
import { memberOf } from "./testing/scripted-peers.ts";
import { toolPortsOf } from "./testing/stored-files.ts";

const write = { position: { index: 0, revision: 0 }, field: "put", message: noBytes } as const;

test("the methods for requests delegate to the request path, with their arguments and results", async (t) => {
  const member = await new BareHost().start();
  const done = () => {};

  for (const [name, args, result] of [
    ["proposeWhileLeading", ["put", noBytes, done], undefined],
    ["proposeSetting", ["setting", "change", done], undefined],
    ["refusalOfExtension", ["kind"], "refusal"],
    ["admits", [7], true],
    ["linearizableRead", [done], undefined],
    ["confirmQuorum", [done], undefined],
  ] as const) {
    const method = t.mock.method(member.requests, name, () => result);

    assert.equal(Reflect.apply(member[name], member, args), result);
    assert.deepEqual(method.mock.calls[0]?.arguments, args);
  }
});

test("a member serves only with a leader, and is a learner only if the membership says so", async (t) => {
  const member = await new BareHost().start();
  const recorded = t.mock.method(member.membership, "member", () => memberOf(1n, { isLearner: true }));
  assert.equal(member.isLearner, true);

  recorded.mock.restore();
  t.mock.method(member.membership, "member", () => undefined);
  Object.defineProperty(member.leader, "id", { value: 0n });
  Object.defineProperty(member.local.services, "writePause", { value: "paused" });

  assert.deepEqual([member.isLearner, member.serving, member.writePause], [false, false, "paused"]);
});

test("a memory limit bounds the staged writes and the request IDs, unless an option overrides those", async (t) => {
  const memory = { limitBytes: 64 * 60 } as ProcessMemory;
  const host = new BareHost();
  const { options, state, requests } = await host.start();
  const startWith = (changes: Partial<MemberOptions>) =>
    createLocalState({
      ports: { ...toolPortsOf(host), memory },
      options: { ...options, ...changes },
      identity: { memberId: 1n, clusterId: 2n },
      state,
      ids: requests.ids,
      lock: { release: async () => {} },
      onFatal: assert.fail,
      onRemoved() {},
    });

  const names = ["1", "2"].map((digit) => encodeRequestId({ ...write, id: digit.repeat(32) })!);
  const knownTo = ({ idHistory }: LocalState) => {
    for (const [index, name] of names.entries()) idHistory.record(index, { name, username: "" }, undefined);
    return names.map((name) => idHistory.has(name));
  };
  assert.deepEqual(knownTo(startWith({})), [false, true]);
  assert.deepEqual(knownTo(startWith({ requestIdLimits: { windowCount: 2, resultBytes: 0 } })), [true, true]);

  const commit = t.mock.method(state.backend, "commit");
  state.backend.put(buckets.meta, Uint8Array.of(1), new Uint8Array(61));
  startWith({}).commitScheduler.staged();
  assert.equal(commit.mock.callCount(), 1);
});

test("a member's state reader sees what the member has applied", async () => {
  const host = new BareHost();
  const member = await host.start();
  await put(host, member, "a");

  assert.equal((await member.stateReader.open()).index, member.appliedIndex);
});

test("a member's lifetime is over once it has failed or is stopping", () => {
  const isOver = (changes: Partial<Lifetime>) => Object.assign(new Lifetime(), changes).isOver;

  assert.deepEqual([{}, { failure: new Error("EIO") }, { isStopping: true }].map(isOver), [false, true, true]);
});
