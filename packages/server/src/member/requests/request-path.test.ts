// Tests what a member proposes for each kind of request, and which requests it refuses without proposing them.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  etcdError,
  InternalRaftRequest,
  PutRequest,
  type PutResponse,
  Request,
  wrapInternalRequest,
} from "@etcd-ts/proto";
import { noBytes } from "@etcd-ts/raft";
import type { PeerRelease } from "../../ports/index.ts";
import { encodeExtension, type Setting } from "../../state/apply/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { encodeRequestId } from "../request-ids/client-request-id.ts";
import { BareHost } from "../testing/index.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { catchUp } from "./catch-up.ts";
import { commitNoOp } from "./no-op.ts";

const ours = { version: "3.7.1", isOurs: true };
const message = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1), value: new Uint8Array(200) }));

function override(target: object, key: string, value: unknown): void {
  Object.defineProperty(target, key, { value, configurable: true });
}

/** Returns an idle single member. `proposed` returns the last proposal that reached its proposer. */
async function fixture(t: TestContext, options: Partial<MemberOptions> = {}) {
  const host = new BareHost();
  const member = await host.start(options);
  await host.until(() => member.membership.clusterVersion !== undefined && member.requests.pendingCount === 0);
  const added = t.mock.method(member.requests.proposer, "add");
  const outcomes: unknown[] = [];

  /** Makes the member see a second member, which runs `release`. */
  const addPeer = (release: PeerRelease | undefined) => {
    override(member.membership, "members", [member.membership.member(member.memberId), memberOf(2n)]);
    override(member.network, "releaseOf", (id: bigint) => (id === 2n ? release : ours));
  };
  const nameOf = (digit: string, position = member.local.idHistory.position) =>
    encodeRequestId({ id: digit.repeat(32), position, field: "put", message })!;
  const done = (error: unknown, response?: unknown) => void outcomes.push(error ?? response);
  const proposed = () => added.mock.calls.at(-1)?.arguments[0];
  return { host, member, requests: member.requests, outcomes, done, proposed, addPeer, nameOf };
}

test("a stop fails the waiting writes and reads, and later reads", async (t) => {
  const { member, requests, outcomes, done } = await fixture(t);
  requests.propose("put", message, done);
  requests.linearizableRead(done);
  assert.equal(requests.pendingCount, 1);

  requests.failAll();
  member.lifetime.isStopping = true;
  assert.deepEqual([...outcomes, await catchUp(requests)], Array(3).fill(etcdError("stopped")));
});

test("a quorum check does not wait for the entries that are being applied, as a read does", async (t) => {
  const { host, requests } = await fixture(t);
  const completed: string[] = [];
  t.mock.method(requests.reads, "release", () => {});
  requests.linearizableRead(() => completed.push("read"));
  requests.confirmQuorum(() => completed.push("quorum"));
  await host.pass(1);

  requests.reads.releaseUrgent();
  assert.deepEqual(completed, ["quorum"]);
});

test("a no-op takes one entry and changes no key", async (t) => {
  const { host, member } = await fixture(t);
  const { appliedIndex } = member;
  await host.done((done) => void commitNoOp(member).then(() => done(), done));
  assert.deepEqual([member.appliedIndex - appliedIndex, member.store.currentRevision], [1, 1]);

  member.lifetime.isStopping = true;
  await assert.rejects(commitNoOp(member), { code: "stopped" });
});

test("a leader's own request is bound to its term, and is made as root while authentication is on", async (t) => {
  const { member, requests, proposed } = await fixture(t);
  const requesters = [false, true].map((isEnabled) => {
    override(member.auth.store, "isEnabled", isEnabled);
    override(member.auth.store, "revision", 4);
    requests.proposeWhileLeading("leaseCheckpoint", noBytes);
    const { header } = InternalRaftRequest.decode(proposed()!.data);
    return `${header?.username}/${header?.authRevision}`;
  });
  assert.deepEqual(requesters, ["/0", "root/4"]);

  const { term, isWanted } = proposed()!;
  const isWantedIn = (isSelf: boolean, now: number) => {
    override(member.leader, "isSelf", isSelf);
    override(member.leader, "term", now);
    return isWanted?.();
  };
  assert.equal(term, member.term);
  assert.deepEqual([isWantedIn(true, term), isWantedIn(true, term + 1), isWantedIn(false, term)], [true, false, false]);
});

test("of the v2 requests, only a leader's SYNC is bound to its term", async (t) => {
  const { member, requests, done, proposed } = await fixture(t);
  const bindingOf = (method: string, isSelf: boolean) => {
    override(member.leader, "isSelf", isSelf);
    requests.proposeV2(Request.create({ method, path: "/1/a" }), done);
    return [proposed()?.term, proposed()?.isWanted?.()];
  };

  assert.deepEqual(bindingOf("SYNC", true), [member.term, true]);
  for (const binding of [bindingOf("SYNC", false), bindingOf("PUT", true)])
    assert.deepEqual(binding, [undefined, undefined]);
});

test("a request that another member cannot apply is refused without being proposed", async (t) => {
  const { member, requests, outcomes, done, proposed, addPeer } = await fixture(t);
  addPeer({ version: "3.7.0", isOurs: false });
  requests.proposeV2(Request.create({ method: "PUT", path: "/1/a" }), done);

  const cause = "v2 keys are read-only: m2 runs etcd 3.7.0, which has no v2 store";
  assert.deepEqual(outcomes, [{ failure: { code: 107, cause, index: member.v2.index } }]);
  assert.equal(proposed(), undefined);
});

test("a setting is proposed in the name of its requester, once every member knows its kind", async (t) => {
  const { requests, outcomes, done, proposed, addPeer } = await fixture(t);
  const setting = { kind: "limit", codec: { encode: (value: number) => Uint8Array.of(value) } } as Setting<number>;
  const change = { value: 7, by: { username: "alice", authRevision: 3 } };
  addPeer(ours);
  requests.proposeSetting(setting, change, done);
  assert.deepEqual([String(outcomes.pop()).includes("cannot apply limit entries"), proposed()], [true, undefined]);

  addPeer({ ...ours, extensions: ["limit"] });
  requests.proposeSetting(setting, change, done);
  const { id: headerId, data } = proposed()!;
  const raw = encodeExtension("limit", Uint8Array.of(7));
  assert.deepEqual(data, wrapInternalRequest({ headerId, ...change.by, field: "extension", raw }));

  requests.failAll();
  assert.deepEqual(outcomes, [etcdError("stopped")]);
});

test("request IDs are supported if the log checks them, and no other member is known to ignore them", async (t) => {
  const { member, requests, outcomes, done, proposed, addPeer, nameOf } = await fixture(t);
  const supported = [ours, undefined, { ...ours, checksRequestIds: true } as const].map((release) => {
    addPeer(release);
    return requests.supportsRequestIds;
  });
  assert.deepEqual(supported, [false, true, true]);

  override(member.log.replicatedLog, "checksRequestIds", undefined);
  requests.propose("put", message, done);
  assert.deepEqual([outcomes, proposed()?.hasRequestId], [[], false]);

  requests.propose("put", message, done, { name: nameOf("1") });
  assert.deepEqual([requests.supportsRequestIds, outcomes], [false, [etcdError("requestIdUnsupported")]]);
});

test("a request ID does not count against the size limit of a request", async (t) => {
  const sizeBytes = wrapInternalRequest({ headerId: 2n ** 63n, field: "put", raw: message }).length;
  const { requests, outcomes, done, nameOf } = await fixture(t, { maxRequestBytes: sizeBytes });
  requests.propose("put", message, done, { name: nameOf("1") });
  assert.deepEqual(outcomes, []);

  requests.propose("put", Uint8Array.of(...message, ...message.slice(0, 8)), done, { name: nameOf("2") });
  assert.deepEqual(outcomes, [etcdError("requestTooLarge")]);
});

test("a request with an ID without a result of its own gets that of its first attempt, or else its own error", async (t) => {
  const { host, requests, outcomes, done, nameOf } = await fixture(t);
  const name = nameOf("1");
  requests.propose("put", message, done, { name });
  requests.propose("put", message, done, { name: nameOf("2", { index: 99, revision: 1 }) });
  await host.until(() => outcomes.length === 2);

  for (const again of [name, nameOf("3")]) requests.propose("put", message, done, { name: again });
  requests.failAll();
  const results = outcomes.map((one) => (one instanceof Error ? one : (one as PutResponse).header?.revision));
  assert.deepEqual(results, [2, etcdError("requestIdTooOld"), 2, etcdError("stopped")]);
});

test("the v2 index marker is shared before the first v2 key is written, and not before later ones", async (t) => {
  const { host, requests } = await fixture(t);
  const shares = t.mock.method(requests, "shareIndexMarker");
  const sharesBefore = async (path: string) => {
    const before = shares.mock.callCount();
    const written = host.done((done) => requests.proposeV2(Request.create({ method: "PUT", path }), done));
    const count = shares.mock.callCount() - before;
    await written;
    return count;
  };

  assert.deepEqual([await sharesBefore("/1/a"), await sharesBefore("/1/b")], [1, 0]);
});

test("an entry is not applied while a service holds it back", async (t) => {
  const { host, member, requests, outcomes, done } = await fixture(t);
  t.mock.method(member.local.services, "beforeEntry", () => new Promise(() => {}));
  requests.propose("put", message, done);
  for (let turn = 0; turn < 5; turn++) await host.pass(10);

  assert.deepEqual(outcomes, []);
});
