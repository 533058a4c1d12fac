import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeDisk } from "../../ports/testing/index.ts";
import { leavePath, requestLeave } from "../autopilot/index.ts";
import { json, PeerAuth } from "../joining/index.ts";
import { FakeCluster } from "../testing/index.ts";

/**
 * Starts `count` members. With `hasClientCertAuth` they require credentials, which the returned `leave` does not send.
 */
async function start(count: number, { hasClientCertAuth = false } = {}) {
  const cluster = new FakeCluster();
  const config = { tokenFile: undefined, hasMutualTls: false, hasClientCertAuth };
  const peerAuth = new PeerAuth(new FakeDisk({ random: cluster.random }), config);
  cluster.morePorts = () => ({ peerAuth });
  await cluster.found(count);
  const said: string[] = [];
  const say = (message: string, fields?: object) =>
    void said.push(`${message.split(";")[0]} ${JSON.stringify(fields)}`);
  const ports = {
    client: cluster.network.client,
    clock: cluster.clock,
    log: { ...silentLogger, info: say, warn: say },
  };
  const leader = cluster.leader!;
  const followers = cluster.hosts.filter((host) => host !== leader);
  return {
    cluster,
    said,
    leader,
    followers,
    /** Sends a leave request to an unreachable URL and one follower, and returns "left" or the error. */
    async leave(...members: string[]): Promise<string> {
      let outcome = "";
      requestLeave(ports, { urls: ["http://nowhere:2380", followers[0]!.url], members, token: "" }).then(
        () => (outcome = "left"),
        (error) => (outcome = String(error)),
      );
      while (outcome === "") await cluster.pass(50);
      return outcome;
    },
    names: () => followers[0]!.member!.membership.members.map(({ name }) => name).sort(),
  };
}

test("a leave request removes members by name or peer URL, including the leader and a member that is down, and is idempotent", async () => {
  const { cluster, leader, followers, leave, names } = await start(5);
  await cluster.kill(followers[3]!);
  assert.equal(await leave(leader.name, followers[3]!.url), "left");
  assert.equal(await leave(leader.name), "left");
  assert.deepEqual(
    names(),
    followers.slice(0, 3).map(({ name }) => name),
  );
});

test("a name that is no member's is not reported as having left", async () => {
  const { followers, leave, said } = await start(3);
  await leave("typo", followers[1]!.name);
  assert.deepEqual(said.slice(-2), [
    `left the cluster {"members":["${followers[1]!.name}"]}`,
    'no member has this name or peer URL {"members":["typo"]}',
  ]);
});

test("a leave request times out if the remaining members would have no quorum, and is not carried out later", async () => {
  const { cluster, followers, leave, names } = await start(3);
  await cluster.kill(followers[1]!);
  assert.match(await leave(followers[0]!.name), /timed out.*majority of the remaining voters/);
  const waitFor = (ms: number) => cluster.finish(new Promise<void>((done) => cluster.clock.setTimer(ms, done)));
  await waitFor(6_000);
  await cluster.run(followers[1]!);
  await waitFor(10_000);
  assert.deepEqual(names(), ["m1", "m2", "m3"]);
});

test("the last voter cannot leave, and malformed requests are refused", async () => {
  const { cluster, leader, leave, names } = await start(2);
  assert.match(await leave("m1", "m2"), /no voter would remain/);
  for (const body of [Uint8Array.of(0xff), json({ members: "m1" }), json({ members: [""] }), json({ members: [1] })]) {
    const asking = cluster.network.client.ask(leader.url, { method: "POST", path: leavePath, body });
    assert.equal((await cluster.finish(asking)).status, 400);
  }
  assert.deepEqual(names(), ["m1", "m2"]);
});

test("a leave request is refused without the credentials that a join needs", async () => {
  const { followers, leave, names } = await start(3, { hasClientCertAuth: true });
  assert.match(await leave(followers[1]!.name), /peer mTLS or --join-token-file/);
  assert.deepEqual(names(), ["m1", "m2", "m3"]);
});
