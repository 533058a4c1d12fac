import assert from "node:assert/strict";
import { test } from "node:test";
import { parseInitialCluster, type ReadonlyMember } from "../../state/membership/index.ts";
import { findPlace } from "./find-place.ts";

const urls = ["http://10.0.0.1:2380", "http://10.0.0.2:2380", "http://10.0.0.3:2380"] as const;

function memberOf(index: number, { id, name }: { id: bigint; name: string }): ReadonlyMember {
  return { id, name, peerUrls: [urls[index]!], clientUrls: name === "" ? [] : ["http://c"], isLearner: false };
}

/** Returns a peer's view of a cluster of three, with the given entry for the third member. */
function clusterWith(third: ReadonlyMember) {
  const members = [memberOf(0, { id: 1n, name: "m0" }), memberOf(1, { id: 2n, name: "m1" }), third];
  return { clusterId: 77n, members };
}

const waiting = clusterWith(memberOf(2, { id: 10n, name: "" }));
const former = clusterWith(memberOf(2, { id: 9n, name: "m2" }));
const formerUnstarted = clusterWith(memberOf(2, { id: 9n, name: "" }));

/** Returns the member ID that `findPlace` selects for the third member, or the error message. */
function idAmong(...responses: (typeof waiting)[]): bigint | string {
  const cluster = parseInitialCluster(urls.map((url, index) => `m${index}=${url}`).join(","));
  assert.ok(cluster.ok);
  const place = findPlace(responses, { name: "m2", cluster: cluster.value });
  return place.ok ? place.value.self.id : place.error;
}

test("a joining member takes the member ID that the cluster has registered for its peer URL", () => {
  assert.equal(idAmong(waiting, waiting), 10n);
});

test("a joining member does not take a removed member's ID from a lagging peer", () => {
  assert.equal(idAmong(former, waiting), 10n);
  assert.equal(idAmong(waiting, former), 10n);
});

test("a member with an empty disk is refused if a member with its ID has already run", () => {
  assert.equal(idAmong(former), "member 9 has already been bootstrapped");
});

test("a joining member is refused while its peers disagree on its ID", () => {
  assert.match(String(idAmong(formerUnstarted, waiting)), /report different IDs for this member/);
});
