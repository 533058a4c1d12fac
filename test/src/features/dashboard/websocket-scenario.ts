/**
 * Scenario for the JSON gateway's WebSocket, opened by a page of an allowed origin and by a page of a foreign origin.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { enableAuth, ProcessCluster } from "../../harness/index.ts";
import { openPage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

/**
 * Watches a key and renews a lease with an auth token. Checks that a foreign origin gets HTTP 403 even with that token.
 */
export const webSocketScenario: Scenario = {
  title: "a page watches and renews a lease over WebSocket, and another website cannot",
  run: async ({ browser, binary }) => {
    const cluster = await ProcessCluster.start(1, { binary });
    const site = createServer((_request, response) => response.setHeader("Content-Type", "text/html").end("<p>"));
    await once(site.listen(0, "127.0.0.1"), "listening");

    try {
      const { client, process: server } = cluster.members[0]!;
      await client.call("KV.Put", { key: Buffer.from("a"), value: Buffer.from("one") });
      await client.call("Lease.LeaseGrant", { ID: 7, TTL: 600 });
      const token = await enableAuth(cluster, "root-secret");

      const api = `ws://${server!.endpoint}/v3`;
      const request = { create_request: { key: "a", start_revision: 1 } };
      const watch = { url: `${api}/watch?encoding=utf8`, token, requests: [request] };
      const keepAlive = { url: `${api}/lease/keepalive`, token, requests: [{ ID: 7 }, { ID: 7 }] };
      const { port } = site.address() as AddressInfo;

      const { page } = await openPage(browser, `http://localhost:${port}/`);
      assert.match(await page.evaluate(secondResponse, watch), /"value":"one"/);
      assert.match(await page.evaluate(secondResponse, keepAlive), /"TTL":"600"/);

      await page.goto(`http://evil.example:${port}/`);
      const failure = page.waitForEvent("console");
      assert.equal(await page.evaluate(secondResponse, watch), "closed");
      assert.match((await failure).text(), /response code: 403/);
      await page.context().close();
    } finally {
      site.close();
      await cluster.stop();
    }
  },
};

/**
 * Runs in the page. Sends the requests one at a time. Resolves to the second response, or to "closed" if the socket
 * closes first.
 */
function secondResponse({ url, token, requests }: { url: string; token: string; requests: object[] }): Promise<string> {
  const socket = new WebSocket(url, ["Bearer", token]);
  const sendNext = () => requests.length > 0 && socket.send(JSON.stringify(requests.shift()));
  let responseCount = 0;

  return new Promise((resolve) => {
    socket.onopen = sendNext;
    socket.onmessage = ({ data }) => (++responseCount === 2 ? resolve(data) : sendNext());
    socket.onclose = () => resolve("closed");
  });
}
