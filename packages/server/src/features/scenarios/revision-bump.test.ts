/** Tests how far a recovery raises the revision, and what it raises while a member of another release is running. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { memberOf } from "../../member/testing/index.ts";
import { recoveryKind, revisionBumpKind } from "../../state/apply/index.ts";
import { type BumpRequest, RevisionBump, revisionBump } from "../recovery/index.ts";
import { FakeHost } from "../testing/index.ts";

const peers = [
  { release: "this release", extensions: [revisionBumpKind, recoveryKind], raised: { revision: true, v2: true } },
  { release: "release 1.4", extensions: [revisionBumpKind], raised: { revision: true, v2: false } },
  { release: "an earlier release", extensions: [], raised: { revision: false, v2: false } },
];
for (const { release, extensions, raised } of peers) {
  test(`a recovery raises only what a running member of ${release} can apply`, async (t) => {
    const host = new FakeHost();
    const member = await host.start();
    const { membership, network, ports } = member;
    Object.defineProperty(membership, "members", { value: [...membership.members, memberOf(2n)] });
    const peer = { version: "3.7.1", isOurs: true, extensions };
    t.mock.method(network, "releaseOf", (id: bigint) => (id === 2n ? peer : undefined));
    const warn = t.mock.method(ports.log, "warn");

    const bump = new RevisionBump(member, { knownRevision: 0, hasRival: false, hasWaitedForRival: false });
    await host.done((done) => void bump.ready().then(() => done(), done));

    const { store, v2 } = member;
    assert.deepEqual({ revision: store.currentRevision > revisionBump, v2: v2.index > revisionBump }, raised);
    const hasWarned = warn.mock.calls.some((call) => call.arguments[0].startsWith("cannot raise the v2 index"));
    assert.equal(hasWarned, raised.revision && !raised.v2);
  });
}

test("a member that has waited for a rival goes on above the revisions of any recovery of that rival", async () => {
  const revisionAfter = async (request: Omit<BumpRequest, "knownRevision">) => {
    const host = new FakeHost();
    const member = await host.start();
    const bump = new RevisionBump(member, { knownRevision: 0, ...request });
    await host.done((done) => void bump.ready().then(() => done(), done));
    return member.store.currentRevision;
  };

  const plain = await revisionAfter({ hasRival: false, hasWaitedForRival: false });
  const withAcceptedLoss = await revisionAfter({ hasRival: true, hasWaitedForRival: false });
  const afterWait = await revisionAfter({ hasRival: true, hasWaitedForRival: true });
  assert.deepEqual([withAcceptedLoss - plain, afterWait - withAcceptedLoss], [revisionBump, revisionBump]);
});
