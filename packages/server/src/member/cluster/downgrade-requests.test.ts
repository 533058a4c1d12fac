// Tests each refusal of a downgrade request, and what the accepted ones propose.
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError, membershippb } from "@etcd-ts/proto";
import { RecordedLog } from "../../ports/testing/index.ts";
import type { MemberCore } from "../member-core.ts";
import { Downgrades } from "./downgrades.ts";

function fixture({ enabled = false, hasVersion = true, readError = undefined as Error | undefined } = {}) {
  const log = new RecordedLog();
  const proposed: string[] = [];
  const requests = {
    linearizableRead: (done: (error?: Error) => void) => done(readError),
    propose: (field: string, raw: Uint8Array, done: () => void) => {
      const request = membershippb.DowngradeInfoSetRequest.decode(raw);
      proposed.push(`${field} ${request.enabled} ${request.ver}`);
      done();
    },
  };
  const membership = { clusterVersion: hasVersion ? "13.17.0" : undefined, downgrade: { enabled } };
  const core = { requests, state: { membership }, local: { ports: { log } } };
  return { downgrades: new Downgrades(core as unknown as MemberCore), log, proposed };
}

test("the target is the previous minor version, with any patch level or suffix", async () => {
  const { downgrades } = fixture();
  for (const version of ["13.16", "13.16.0", "13.16.25", "13.16.0-rc.1", "13.16.0+build"]) {
    assert.equal(await downgrades.validate(version), undefined, version);
  }
  for (const version of ["13.15", "13.17", "3.16"]) {
    assert.deepEqual(await downgrades.validate(version), etcdError("invalidDowngradeTargetVersion"));
  }
  for (const version of ["", "13", "v13.16", "13.16.", "13.16.x", "13.16.0x"]) {
    assert.deepEqual(await downgrades.validate(version), etcdError("wrongDowngradeVersionFormat"));
  }
});

test("a downgrade is refused and logged without a cluster version, without a quorum, or during another one", async () => {
  for (const [state, error] of [
    [{ hasVersion: false }, etcdError("clusterVersionUnavailable")],
    [{ readError: etcdError("timeout") }, etcdError("timeout")],
    [{ enabled: true }, etcdError("downgradeInProcess")],
  ] as const) {
    const { downgrades, log, proposed } = fixture(state);
    assert.deepEqual(await downgrades.enable("13.16"), error);
    assert.deepEqual([log.take(), proposed], [[["warn: reject downgrade request", { error: error.message }]], []]);
  }
});

test("enabling proposes the normalized target, and cancelling clears it", async () => {
  const idle = fixture();
  await idle.downgrades.enable("13.16.5");
  const running = fixture({ enabled: true });
  await running.downgrades.cancel();

  assert.deepEqual(
    [...idle.proposed, ...running.proposed],
    ["downgradeInfoSet true 13.16.0", "downgradeInfoSet false "],
  );
});

test("cancelling needs a quorum, and only warns if there is no downgrade", async () => {
  const readError = etcdError("timeout");
  assert.equal(await fixture({ enabled: true, readError }).downgrades.cancel(), readError);

  const { downgrades, log, proposed } = fixture();
  assert.deepEqual([await downgrades.cancel(), proposed], [undefined, []]);
  assert.deepEqual(log.take(), [
    ["warn: failed to cancel downgrade", { error: etcdError("noInflightDowngrade").message }],
  ]);
});
