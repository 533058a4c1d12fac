import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerRelease, PeerRequest } from "../../ports/index.ts";
import { memberOf, responseOf } from "../testing/scripted-peers.ts";
import { checkNoV2Missing } from "./missing-v2.ts";

const ours = { version: "3.7.1", isOurs: true };

/**
 * Runs checkNoV2Missing() on member 1 for a snapshot from member 2. `isHolding` and `third` say if members 1 and 3 have
 * v2 keys.
 */
function check({
  sender,
  isHolding,
  third,
}: {
  sender: PeerRelease | undefined;
  isHolding: boolean;
  third?: boolean;
}): Promise<void> {
  const members = [1n, 2n, 3n].map((id) => ({ id, name: `m${id}`, peerUrls: [], clientUrls: [], isLearner: false }));
  const releases = [undefined, sender, third === undefined ? undefined : ours];
  const request = async () => ({ status: 200, headers: {}, body: new TextEncoder().encode(`${third}\n`) });
  const network = { releaseOf: (id: bigint) => releases[Number(id) - 1], request };
  return checkNoV2Missing(2n, { memberId: 1n, membership: { members }, network, v2: { hasKeys: isHolding } });
}

test("a snapshot from Go etcd 3.7, which has no v2 keys, is accepted only if no member holds v2 keys", async () => {
  const sender = { version: "3.7.1", isOurs: false };
  await check({ sender, isHolding: false });
  await check({ sender, isHolding: false, third: false });
  await assert.rejects(
    check({ sender, isHolding: true }),
    /of etcd 3\.7\.1 have no v2 keys, and this member holds some/,
  );
  await assert.rejects(check({ sender, isHolding: false, third: true }), /and m3 holds some/);
});

test("a snapshot is rejected if its sender's release is unknown", async () => {
  await assert.rejects(check({ sender: undefined, isHolding: true }), /release of the sender is not known yet/);
});

test("a snapshot from a member that has a v2 store is always accepted", async () => {
  for (const sender of [ours, { version: "3.5.21", isOurs: false }])
    await check({ sender, isHolding: true, third: true });
});

test("only the other members are asked, and one whose response is unknown may hold v2 keys", async () => {
  const asked: string[] = [];
  const network = {
    releaseOf: (id: bigint) => ({ ...ours, isOurs: id !== 2n }),
    request: async (id: bigint, { method, path }: PeerRequest) => {
      asked.push(`${id}: ${method} ${path}`);
      return responseOf(404, "not found");
    },
  };
  const membership = { members: [1n, 2n, 3n].map((id) => memberOf(id)) };

  const checked = checkNoV2Missing(2n, { memberId: 1n, membership, network, v2: { hasKeys: false } });
  await assert.rejects(checked, /and m3 may hold some/);
  assert.deepEqual(asked, ["3: GET /v2/held"]);
});
