import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { EntryType } from "@etcd-ts/raft";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { Membership } from "../membership/index.ts";
import { recordAddedMember, recordAttributes, recordRemovedMember, V2Store } from "../v2/index.ts";
import { ClusterMachine } from "./cluster-machine.ts";

const memberOf = (id: bigint) => ({ id, name: "m", peerUrls: [`http://m${id}`], clientUrls: [], isLearner: false });

/** Applies the attributes of a removed member. Returns the members in the v2 tree, and the rise of its index. */
function publishAfterRemoval(clusterVersion: string) {
  const backend = new MemoryBackend();
  const v2 = V2Store.open({ backend });
  const membership = new Membership({ backend });
  membership.setClusterVersion(clusterVersion);

  for (const member of [1n, 2n].map(memberOf)) {
    membership.apply({ type: "add", member });
    v2.apply(recordAddedMember(member));
  }
  membership.apply({ type: "remove", id: 2n });
  for (const request of recordRemovedMember(2n)) v2.apply(request);

  const indexBefore = v2.index;
  const data = Request.encode(recordAttributes(memberOf(2n)));
  new ClusterMachine({ v2, membership }).apply({ type: EntryType.normal, index: 9, term: 2, data });
  return { listed: v2.peek("/0/members")?.nodes?.map(({ key }) => key), rise: v2.index - indexBefore };
}

test("the late attributes of a removed member change nothing in the v2 tree, as in etcd 3.5", () => {
  assert.deepEqual(publishAfterRemoval("3.5.0"), { listed: ["/0/members/1"], rise: 0 });
});

test("without such Go members, they raise the v2 index as in etcd-ts 1.5, but do not bring the member back", () => {
  assert.deepEqual(publishAfterRemoval("3.7.0"), { listed: ["/0/members/1"], rise: 1 });
});
