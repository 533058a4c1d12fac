import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerClient } from "../../../ports/index.ts";
import { jsonResponse, statusOf } from "./protocol.ts";
import { surveyPeers } from "./survey.ts";

/**
 * Runs surveyPeers() on `http://peers:2380`, and returns each response's member name or "down".
 * `hosts` maps each IP address of `peers` to the name of the member that listens there, or to "" if none does.
 */
async function survey(hosts: Readonly<Record<string, string>>): Promise<string[]> {
  const client: PeerClient = {
    resolve: async () => Object.keys(hosts),
    async ask(_url, { address = "" }) {
      const name = hosts[address];
      if (!name) throw new Error("connection refused");
      return jsonResponse(
        200,
        statusOf({ state: "empty", self: { id: "1", name, peerUrls: [`http://${name}:2380`] } }),
      );
    },
  };

  const responses = await surveyPeers(client, ["http://peers:2380"]);
  return responses.map(({ status }) => status?.self?.name ?? "down");
}

test("surveyPeers() returns one response per address of a DNS name, or a single failure if all addresses are down", async () => {
  assert.deepEqual(await survey({ "192.0.2.1": "a", "192.0.2.2": "", "192.0.2.3": "c" }), ["a", "down", "c"]);
  assert.deepEqual(await survey({ "192.0.2.1": "", "192.0.2.2": "" }), ["down"]);
});

test("an unused address of a dual-stack or multi-homed host is not mistaken for a member that is down", async () => {
  assert.deepEqual(await survey({ "127.0.0.1": "a", "::1": "" }), ["a"]);
  assert.deepEqual(await survey({ "192.0.2.1": "", "192.0.2.2": "peers" }), ["peers"]);
});
