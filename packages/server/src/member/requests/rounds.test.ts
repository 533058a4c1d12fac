/** Counts the messages per request in a cluster of three, with network latency. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import type { Member } from "../member.ts";
import { BareCluster } from "../testing/bare-cluster.ts";
import { text } from "../testing/bare-host.ts";

type Call = (member: Member, done: () => void) => void;

const put: Call = (member, done) => {
  member.propose("put", PutRequest.encode(PutRequest.create({ key: text("key") })), () => done());
};
const read: Call = (member, done) => member.linearizableRead(() => done());

/** Returns the number of peer messages per request, for closed-loop clients that are spread over the members. */
async function messagesPerCall(call: Call, clients: number) {
  const cluster = await BareCluster.start(3);
  // Wait until the requests that members exchange at startup have finished.
  await cluster.pass(200);
  const { clock, network, random } = cluster;
  Object.assign(network.faults, { delayMsMin: 0.1, delayMsMax: 0.1 });
  let calls = 0;
  let messages = 0;
  const carry = network.carry.bind(network);
  network.carry = (message) => {
    messages++;
    return carry(message);
  };
  const callAgain = (member: Member): void => {
    const pauseMs = random.below(100) / 1000;
    clock.setTimer(pauseMs, () =>
      call(member, () => {
        calls++;
        callAgain(member);
      }),
    );
  };
  for (let i = 0; i < clients; i++) callAgain(cluster.hosts[i % 3]!.member!);
  while (calls < 60 + 10 * clients) await cluster.pass(0.02);
  return messages / calls;
}

test("a single put costs under 7.5 messages, about three per follower: the entry, the acknowledgement and the commit index", async () => {
  const messages = await messagesPerCall(put, 1);
  assert.ok(messages < 7.5, `${messages} messages for a put`);
});

test("concurrent reads share read index requests: under 1 message per read with 60 clients, and under 4.5 with 3", async () => {
  const shared = await messagesPerCall(read, 60);
  const alone = await messagesPerCall(read, 3);
  assert.ok(shared < 1, `${shared} messages for a read`);
  assert.ok(alone < 4.5, `${alone} messages for a read`);
});
