import assert from "node:assert/strict";
import { test } from "node:test";
import { type PeerRequest, type PeerResponse, silentLogger } from "../../ports/index.ts";
import { PeerHashes, serveHashKv } from "./peer-hashes.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const store = {
  hashKv: async (revision: number) =>
    revision > 7
      ? ({ error: "futureRevision" } as const)
      : { hash: 4294967295, hashRevision: revision || 7, currentRevision: 7, compactRevision: -1 },
};

test("serveHashKv() responds with etcd's JSON, and with 400 for a future revision or a malformed request", async () => {
  const bodies: [asked: string, status: number, answer: string][] = [
    ["{}", 200, '{"header":{"revision":7},"hash":4294967295,"compact_revision":-1,"hash_revision":7}'],
    ['{"revision":5}', 200, '{"header":{"revision":7},"hash":4294967295,"compact_revision":-1,"hash_revision":5}'],
    ['{"revision":8}', 400, "mvcc: required revision is a future revision\n"],
    ['{"revision":"8"}', 400, "error unmarshalling request\n"],
    ['{"revision":-1}', 400, "error unmarshalling request\n"],
    ["", 400, "error unmarshalling request\n"],
    ["null", 400, "error unmarshalling request\n"],
  ];
  for (const [asked, status, expected] of bodies) {
    const response = await serveHashKv(store, encode(asked));
    assert.deepEqual([response.status, new TextDecoder().decode(response.body)], [status, expected], asked);
  }
});

test("a peer that returns no hash is reported with the reason", async () => {
  const responses: Record<string, PeerResponse | undefined> = {
    "2": { status: 200, headers: {}, body: encode('{"header":{"revision":9},"hash":5,"compact_revision":4}') },
    "3": { status: 400, headers: {}, body: encode("mvcc: required revision has been compacted\n") },
    "4": { status: 412, headers: {}, body: encode("cluster ID mismatch\n") },
    "5": { status: 200, headers: {}, body: encode("<html>") },
    "6": undefined,
  };
  const asked: PeerRequest[] = [];
  const members = ["1", ...Object.keys(responses)].map((id) => ({
    id: BigInt(id),
    name: id,
    peerUrls: [`http://m${id}:2380`],
    clientUrls: [],
    isLearner: false,
  }));
  const peers = new PeerHashes({
    memberId: 1n,
    membership: { members },
    log: silentLogger,
    network: {
      request: async (id, request) => {
        asked.push(request);
        return responses[String(id)] ?? Promise.reject(new Error("nobody answers"));
      },
    },
  });
  const found = await peers.at(6);
  assert.deepEqual(
    found.map(({ id, failure }) => [id, failure]),
    [
      [2n, undefined],
      [3n, "compacted"],
      [4n, "otherCluster"],
      [5n, "unreachable"],
      [6n, "unreachable"],
    ],
  );
  assert.deepEqual(found[0]!.found, { hash: 5, compactRevision: 4, currentRevision: 9 });
  assert.equal(new TextDecoder().decode(asked[0]!.body), '{"revision":6}');
});
