import assert from "node:assert/strict";
import { test } from "node:test";
import { type PeerStatus, statusOf } from "./protocol.ts";
import { adviceFor } from "./quarantine-advice.ts";

const peerUrl = "http://peer:2380";
const rejoin = "etcdutl rejoin --data-dir /data";
const dryRun = "etcdutl recover-quorum --data-dir /data --dry-run";

async function commandFor(code: string, peer: Partial<PeerStatus>, { joins = true } = {}): Promise<string> {
  const status = statusOf({ state: "member", ...peer });
  const parts = {
    absoluteDataDir: "/data",
    joinUrls: joins ? [peerUrl] : undefined,
    initialCluster: joins ? "" : `peer=${peerUrl}`,
    survey: async (urls: readonly string[]) =>
      urls.includes(peerUrl) ? [{ url: peerUrl, hasResponded: true, status }] : [],
  };
  return (await adviceFor({ code, reason: "", loses: "writes" }, parts)).command;
}

test("a diverged or reverted member advises etcdutl rejoin only while another member is left", async () => {
  for (const code of ["diverged", "reverted"]) {
    assert.equal(await commandFor(code, { state: "member" }), rejoin);
    assert.equal(await commandFor(code, { state: "waiting" }), dryRun);
    assert.equal(await commandFor(code, { state: "empty" }), dryRun);
  }
});

test("a member that the witness has stopped advises etcdutl rejoin only while a peer leads, with or without --join", async () => {
  for (const code of ["reverted-holder", "fenced", "abandoned"]) {
    for (const joins of [true, false]) {
      assert.equal(await commandFor(code, { isLeader: true }, { joins }), rejoin);
      assert.equal(await commandFor(code, { isLeader: false }, { joins }), dryRun);
    }
  }
});
