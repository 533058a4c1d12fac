// Tests both ends of the hash endpoint with malformed input and failures.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerResponse } from "../../ports/index.ts";
import { RecordedLog } from "../../ports/testing/index.ts";
import type { MvccStore } from "../../state/mvcc/index.ts";
import { describeResponse, memberOf, responseOf } from "../testing/scripted-peers.ts";
import { PeerHashes, serveHashKv } from "./peer-hashes.ts";

async function serve(body: string, error?: string): Promise<string> {
  const hashKv = async (hashRevision: number) =>
    error ? { error } : { hash: 7, hashRevision, currentRevision: 9, compactRevision: 2 };
  return describeResponse(await serveHashKv({ hashKv } as Pick<MvccStore, "hashKv">, new TextEncoder().encode(body)));
}

async function ask(response: PeerResponse | undefined) {
  const log = new RecordedLog();
  const members = [memberOf(1n), memberOf(2n), memberOf(3n, { peerUrls: [] })];
  const network = { request: async () => response ?? Promise.reject(new Error("refused")) };

  const hashes = await new PeerHashes({ memberId: 1n, membership: { members }, network, log }).at(5);
  assert.equal(hashes.length, 1);
  return { ...hashes[0]!, log };
}

test("a hash is served in etcd's JSON, for the current revision if the request names none", async () => {
  const served = (revision: number) =>
    `200 application/json: {"header":{"revision":9},"hash":7,"compact_revision":2,"hash_revision":${revision}}`;
  assert.deepEqual([await serve('{"revision":5}'), await serve("{}")], [served(5), served(0)]);
});

test("a malformed request, or one for a revision that the store lacks, is refused with etcd's text", async () => {
  for (const body of ["", "null", "5", '{"revision":-1}', '{"revision":1.5}', '{"revision":"1"}']) {
    assert.equal(await serve(body), "400 text/plain: error unmarshalling request\n", body);
  }
  assert.equal(await serve("{}", "compacted"), "400 text/plain: mvcc: required revision has been compacted\n");
  assert.equal(await serve("{}", "futureRevision"), "400 text/plain: mvcc: required revision is a future revision\n");
  assert.equal(await serve("{}", "other"), "400 text/plain: other\n");
});

test("a response may omit zero values, as Go's do, but not the revision", async () => {
  const { found, failure } = await ask(responseOf(200, '{"header":{"revision":9}}'));
  assert.deepEqual([found, failure], [{ hash: 0, compactRevision: 0, currentRevision: 9 }, undefined]);

  for (const body of ["", "{}", '{"header":{"revision":9},"hash":"7"}']) {
    const malformed = await ask(responseOf(200, body));
    assert.deepEqual(
      [malformed.failure, malformed.log.take()[0]?.[1]?.["error"]],
      ["unreachable", "the response contains no hash"],
    );
  }
});

test("a failed request is classified and logged", async () => {
  const peer = {
    "local-member-id": "1",
    "requested-revision": 5,
    "remote-peer-id": "2",
    "remote-peer-endpoints": ["http://m2:2380"],
  };
  for (const [status, error, expected] of [
    [412, "cluster ID mismatch", "otherCluster"],
    [400, "mvcc: required revision has been compacted", "compacted"],
    [400, "mvcc: required revision is a future revision", "futureRevision"],
    [404, "not found", "unreachable"],
    [0, "refused", "unreachable"],
  ] as const) {
    const { failure, log } = await ask(status === 0 ? undefined : responseOf(status, `${error}\n`));
    assert.deepEqual([failure, log.take()], [expected, [["warn: failed hash kv request", { ...peer, error }]]]);
  }
});
