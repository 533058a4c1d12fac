/** Tests when a member with a request raises the revision, how far, and whom it serves until then. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RequestKind } from "@etcd-ts/proto";
import type { ClientRequest, MemberOptions } from "../../member/index.ts";
import { baseOptions, memberOf } from "../../member/testing/index.ts";
import {
  type BumpRequest,
  proposeRaise,
  RevisionBump,
  readBumpRequest,
  requestBump,
  revisionBump,
} from "../recovery/index.ts";
import { FakeHost } from "../testing/index.ts";

/** Starts a member with a request. The caller decides when it counts as caught up. */
async function requested(request: Partial<BumpRequest>, options: Partial<MemberOptions> = {}) {
  const host = new FakeHost();
  const member = await host.start(options);
  const bump = new RevisionBump(member, { knownRevision: 0, ...request });
  const finish = (work: Promise<void>) => host.done((done) => void work.then(() => done(), done));
  const ready = () => finish(bump.ready()).then(() => member.store.currentRevision);
  return { host, member, bump, finish, ready };
}

test("the revision and the v2 index rise to the member's clock, if that is ahead of the request", async (t) => {
  const { host, member, ready } = await requested({ knownRevision: 5e9, restoredRevision: 1 });
  t.mock.method(host.clock, "wallMs", () => Date.UTC(2026, 0, 2));

  assert.equal(await ready(), 8_640_000_000);
  assert.ok(member.v2.index >= 8_640_000_000);
});

test("a member that has waited for a rival goes on above the revisions of any recovery of that rival", async () => {
  const revisionAfter = async (request: Partial<BumpRequest>) => (await requested(request)).ready();

  const plain = await revisionAfter({});
  const withAcceptedLoss = await revisionAfter({ hasRival: true });
  const afterWait = await revisionAfter({ hasRival: true, hasWaitedForRival: true });
  assert.deepEqual([withAcceptedLoss - plain, afterWait - withAcceptedLoss], [revisionBump, revisionBump]);
});

for (const [origin, request] of [
  ["a later restore", { knownRevision: 7e9, restoredRevision: 1 }],
  ["a reverted disk", {}],
] as const) {
  test(`the request of ${origin} is void once another member has raised, however late it is`, async (t) => {
    const { host, member, finish, ready } = await requested(request);
    await finish(proposeRaise(member, 2e9));
    t.mock.method(host.clock, "wallMs", () => Date.UTC(2027, 0, 1));

    assert.equal(await ready(), 2e9);
  });
}

test("a forced cluster goes on above a raise that it finds in the rest of its log", async () => {
  const { member, finish, ready } = await requested({}, { forceNewCluster: true });
  await finish(proposeRaise(member, 2e9));

  assert.equal(await ready(), 3e9);
});

test("an explicit --compat waives only the raises that etcd lacks", async () => {
  const revisionAfter = async (yieldsToCompat: boolean, isExact: boolean) =>
    (await requested({ yieldsToCompat }, { isExact })).ready();

  assert.equal(await revisionAfter(true, true), 1);
  assert.equal(await revisionAfter(true, false), 1 + revisionBump);
  assert.equal(await revisionAfter(false, true), 1 + revisionBump);
});

test("together with a Go member, the revision stays, and the log says so", async (t) => {
  const { member, ready } = await requested({});
  const { membership, network, ports } = member;
  Object.defineProperty(membership, "members", { value: [...membership.members, memberOf(2n)] });
  t.mock.method(network, "releaseOf", (id: bigint) => (id === 2n ? { version: "3.7.1", isOurs: false } : undefined));
  const error = t.mock.method(ports.log, "error");

  assert.equal(await ready(), 1);
  assert.match(error.mock.calls[0]?.arguments[0] ?? "", /^cannot raise the revision/);
});

test("after a failed attempt, keys are refused until the retry has raised the revision", async (t) => {
  const { host, member, bump, ready } = await requested({});
  const kinds: RequestKind[] = ["read", "write", "watch", "login", "status", "admin"];
  const request = { api: "grpc", method: "", client: { user: "", commonName: "", address: "" } };
  const refused = () => kinds.filter((kind) => member.admission.admit({ ...request, kind } as ClientRequest));
  const fail = (_field: string, _raw: Uint8Array, done: (error: Error) => void) => done(new Error("no leader"));
  t.mock.method(member, "propose", fail, { times: 1 });

  assert.equal(await ready(), 1);
  assert.deepEqual(refused(), ["read", "write", "watch"]);

  await host.pass(1_000);
  bump.tick();
  await host.until(() => refused().length === 0);
  assert.equal(member.store.currentRevision, 1 + revisionBump);
});

test("a second request keeps the higher revision of an open one", async () => {
  const { host } = await requested({});
  for (const knownRevision of [70, 5]) await requestBump(host.disk, baseOptions.dataDir, { knownRevision });

  assert.equal((await readBumpRequest(host.disk, baseOptions.dataDir))?.knownRevision, 70);
});
