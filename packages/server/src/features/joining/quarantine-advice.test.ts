import assert from "node:assert/strict";
import { test } from "node:test";
import { type PeerStatus, statusOf } from "./protocol.ts";
import { adviceFor } from "./quarantine-advice.ts";

const rejoin = "etcdutl rejoin --data-dir /data";
const dryRun = "etcdutl recover-quorum --data-dir /data --dry-run";

async function commandFor(code: string, peer: Partial<PeerStatus>): Promise<string> {
  const survey = async () => [
    { url: "http://peer:2380", hasResponded: true, status: statusOf({ state: "member", ...peer }) },
  ];
  return (await adviceFor({ code, reason: "", loses: "writes" }, { absoluteDataDir: "/data", survey })).command;
}

test("a diverged or reverted member advises etcdutl rejoin only while another member is left", async () => {
  for (const code of ["diverged", "reverted"]) {
    assert.equal(await commandFor(code, { state: "member" }), rejoin);
    assert.equal(await commandFor(code, { state: "waiting" }), dryRun);
    assert.equal(await commandFor(code, { state: "empty" }), dryRun);
  }
});

test("a fenced member advises etcdutl rejoin only while a peer leads", async () => {
  assert.equal(await commandFor("fenced", { isLeader: true }), rejoin);
  assert.equal(await commandFor("fenced", { isLeader: false }), dryRun);
});
