// Pins the statuses and texts of the peer routes, on which Go etcd members depend.
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError, LeaseKeepAliveRequest, LeaseKeepAliveResponse, leasepb } from "@etcd-ts/proto";
import { noBytes } from "@etcd-ts/raft";
import { encodeMembers } from "../../state/membership/index.ts";
import { describeResponse, memberOf } from "../testing/scripted-peers.ts";
import type { ChangeOutcome } from "./membership-changes.ts";
import { type PeerResponseParts, servePeer } from "./peer-requests.ts";

const members = [memberOf(1n)];
const ttlRequest = leasepb.LeaseInternalRequest.encode({ leaseTimeToLiveRequest: { id: 7n, keys: true } });

function serve(route: string, parts: object = {}, body: Uint8Array = noBytes) {
  const [method, path] = route.split(" ") as ["GET" | "POST", string];
  const membership = { members, clusterVersion: undefined, downgrade: { enabled: true } };
  const all = { membership, version: "3.7.1", v2: { hasKeys: true }, ...parts };
  return servePeer(all as unknown as PeerResponseParts, { method, path, body });
}

const text = (...args: Parameters<typeof serve>) => serve(...args).then(describeResponse);

test("a peer can read the members, the versions and whether this member has v2 keys", async () => {
  const versions = (cluster: string) => `{"etcdserver":"3.7.1","etcdcluster":"${cluster}","storage":"${cluster}"}`;
  const decided = { membership: { clusterVersion: "3.6.0" } };

  assert.equal(await text("GET /members"), `200 application/json: ${encodeMembers(members)}\n`);
  assert.equal(await text("GET /version"), `200 application/json: ${versions("not_decided")}\n`);
  assert.equal(await text("GET /version", decided), `200 application/json: ${versions("3.6.0")}\n`);
  assert.equal(await text("GET /v2/held"), "200 text/plain: true\n");
});

test("an unknown path, or a known one with the other method, is not found", async () => {
  for (const route of ["GET /other", "POST /other", "POST /members", "GET /leases"]) {
    assert.equal(await text(route), "404 text/plain: 404 page not found\n");
  }
});

test("the downgrade state is served without a newline, and only after a linearizable read", async () => {
  const after = (error?: Error) =>
    text("GET /downgrade/enabled", { linearizableRead: (done: (e?: Error) => void) => done(error) });

  assert.equal(await after(), "200 text/plain: true");
  assert.equal(await after(new Error("no leader")), "500 text/plain: failed linearized read: no leader\n");
});

test("a forwarded renewal gets the TTL, or the reason why there is none", async () => {
  const renew = (outcome: unknown) =>
    serve("POST /leases", { leases: { renewHere: async () => outcome } }, LeaseKeepAliveRequest.encode({ id: 7n }));

  const { status, headers, body } = await renew({ ttl: 9 });
  const { id, ttl } = LeaseKeepAliveResponse.decode(body);
  assert.deepEqual([status, headers, id, ttl], [200, { "Content-Type": "application/protobuf" }, 7n, 9]);

  assert.equal(describeResponse(await renew("notLeader")), "400 text/plain: not a primary lessor\n");
  assert.equal(describeResponse(await renew("leaseNotFound")), "404 text/plain: lease not found\n");
});

test("a forwarded TTL query gets the lease and its keys, or the reason why there is none", async (t) => {
  const query = (here: unknown, body = ttlRequest) =>
    text("POST /leases/internal", { leases: { timeToLiveHere: async () => here } }, body);
  assert.equal(await query(undefined), "500 text/plain: not a primary lessor\n");
  assert.equal(await query({ lease: undefined }), "404 text/plain: lease not found\n");
  assert.equal(await query({}, noBytes), "400 text/plain: error unmarshalling request\n");

  const timeToLiveHere = t.mock.fn(async () => ({ lease: { ttl: 3, grantedTtl: 9, keys: [Uint8Array.of(1)] } }));
  const { body } = await serve("POST /leases/internal", { leases: { timeToLiveHere } }, ttlRequest);
  const { id, ttl, grantedTtl, keys } = leasepb.LeaseInternalResponse.decode(body).leaseTimeToLiveResponse!;
  assert.deepEqual([id, ttl, grantedTtl, keys.length], [7n, 3, 9, 1]);
  assert.deepEqual(timeToLiveHere.mock.calls[0]?.arguments, [7n, { keys: true }]);
});

test("a forwarded promotion gets the members, or etcd's status and text for its error", async () => {
  const promote = (outcome: ChangeOutcome, id = "12") =>
    text(`POST /members/promote/${id}`, { changes: { promoteHere: async () => outcome } });
  const notLearner = "can only promote a learner member";

  assert.equal(await promote(members), `200 application/json: ${encodeMembers(members)}\n`);
  assert.equal(await promote(etcdError("memberNotFound")), "404 text/plain: membership: ID not found\n");
  assert.equal(await promote(etcdError("memberNotLearner")), `412 text/plain: membership: ${notLearner}\n`);
  assert.match(await promote(etcdError("learnerNotReady")), /^412 .*in sync with leader\n$/);
  assert.equal(await promote(etcdError("timeout")), "408 text/plain: etcdserver: request timed out\n");
  assert.equal(await promote(etcdError("notLeader")), "500 text/plain: etcdserver: not leader\n");
  assert.equal(await promote(new Error("secret")), "500 text/plain: Internal Server Error\n");
  for (const id of ["", "x1", "1x"])
    assert.equal(await promote(members, id), `404 text/plain: member ${id} not found in cluster\n`);
});
