import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "@etcd-ts/proto";
import type { PeerRelease } from "../../ports/index.ts";
import { RecordedLog } from "../../ports/testing/index.ts";
import type { Membership } from "../../state/membership/index.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { refusalOfExtension } from "./release-refusals.ts";

const ours = { version: "3.7.1", isOurs: true };

/** Returns a cluster whose member 2 has the extension `quota`, and whose member 3 runs the given release. */
function clusterWith(third: PeerRelease | undefined, name = "m3") {
  const membership = { members: [memberOf(1n), memberOf(2n), memberOf(3n, { name })] } as unknown as Membership;
  const releases = new Map([
    [2n, { ...ours, extensions: ["quota"] }],
    [3n, third],
  ]);
  return { memberId: 1n, membership, network: { releaseOf: (id: bigint) => releases.get(id) }, log: new RecordedLog() };
}

test("an extension is refused with the member that may lack it, and with what to do about that member", () => {
  const refusal = (...args: Parameters<typeof clusterWith>) => refusalOfExtension("quota", clusterWith(...args));
  const notCapable = (detail: string) => etcdError("notCapable", { detail });
  const lack = "which cannot apply quota entries";

  assert.equal(refusal({ ...ours, extensions: ["quota"] }), undefined);
  assert.deepEqual(
    refusal(undefined, ""),
    notCapable("member 3 has not connected yet, so its release is unknown; start it or remove it"),
  );
  assert.deepEqual(
    refusal(ours),
    notCapable(`member m3 (3) runs an earlier release of etcd-ts, ${lack}; finish the rolling upgrade`),
  );
  assert.deepEqual(
    refusal({ version: "3.6.5", isOurs: false }),
    notCapable(`member m3 (3) runs Go etcd 3.6.5, ${lack}; replace it with an etcd-ts member`),
  );
});
