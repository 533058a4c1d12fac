import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest, wrapInternalRequest } from "@etcd-ts/proto";
import { EntryType, MessageType, newMessage } from "@etcd-ts/raft";
import { forwardTypes } from "../../ports/index.ts";
import { BareCluster } from "../testing/bare-cluster.ts";
import { text } from "../testing/bare-host.ts";
import { MemberPeers } from "./member-peers.ts";

const strangerId = 0xbadn;

for (const [kind, type] of [
  ["proposal", MessageType.prop],
  ["numbered forward", forwardTypes.forward],
] as const)
  test(`a leader appends a ${kind} from a cluster member, but drops one from a sender that is not in the member list`, async (t) => {
    const starts = t.mock.method(MemberPeers.prototype, "start");
    const cluster = await BareCluster.start(3);
    await cluster.until(() => cluster.leader !== undefined);

    const leader = cluster.leader!.member!;
    const follower = cluster.hosts.find((host) => host !== cluster.leader)!.member!;
    const peers = starts.mock.calls[cluster.hosts.indexOf(cluster.leader!)]!.this as MemberPeers;

    const putFrom = async (from: bigint) => {
      const raw = PutRequest.encode(PutRequest.create({ key: text(`from ${from}`) }));
      const data = wrapInternalRequest({ headerId: from, field: "put", raw });
      const entries = [{ term: 0, index: 0, type: EntryType.normal, data }];
      const numbering = { logTerm: leader.term, vote: from, index: 1, rejectHint: 1, commit: leader.appliedIndex };

      peers.onMessages([{ ...newMessage(type, leader.memberId), ...numbering, from, entries }]);
      await cluster.pass(500);
    };

    await putFrom(strangerId);
    assert.equal(leader.store.keyCount, 0);

    await putFrom(follower.memberId);
    assert.equal(leader.store.keyCount, 1);
  });
