/**
 * Dashboard scenario that checks that another website in the same browser can neither write to the member nor read from
 * it, even under a host name that resolves to the member.
 */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { EtcdClient, ServerProcess } from "../../harness/index.ts";
import { openPage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const key = Buffer.from("stolen");

export const foreignSiteScenario: Scenario = {
  title: "another website can neither write nor read through a visitor's browser",
  run: async ({ browser, binary }) => {
    const server = await ServerProcess.start({ binary });
    const client = new EtcdClient(server.endpoint);
    const site = createServer((_request, response) => response.setHeader("Content-Type", "text/html").end("<p>"));
    await new Promise<void>((resolve) => void site.listen(0, "127.0.0.1", resolve));
    try {
      const { port } = site.address() as AddressInfo;
      const { page } = await openPage(browser, `http://evil.example:${port}/`);
      const outcomes = await page.evaluate(attack, { api: `http://${server.endpoint}`, key: key.toString("base64") });
      assert.deepEqual(outcomes, ["sent", "refused", "refused", "refused"]);
      const { count } = await client.call("KV.Range", { key });
      assert.equal(count, "0");
      // DNS rebinding: the site's name resolves to the member, so the browser treats both as one origin.
      const rebound = await page.goto(`http://evil.example:${server.ports[0]}/v2/keys/`);
      assert.equal(rebound?.status(), 421);
      assert.deepEqual(await page.evaluate(imitateOtherClients), [421, 421, 421]);
      const framed = await openPage(browser, `http://evil.example:${port}/`);
      await framed.page.setContent(`<iframe src="http://${server.endpoint}/dashboard/"></iframe>`);
      assert.equal(await framed.page.frameLocator("iframe").getByRole("main").count(), 0);
      for (const one of [page, framed.page]) await one.context().close();
    } finally {
      site.close();
      client.close();
      await server.stop();
    }
  },
};

/** Runs in a page after DNS rebinding. Returns the statuses of requests that try to hide that a browser sent them. */
function imitateOtherClients(): Promise<number[]> {
  const ofNode = { "Accept-Language": "*", "User-Agent": "node", "Sec-Fetch-Mode": "cors", "Sec-Fetch-Site": "none" };
  const requests: RequestInit[] = [
    { headers: ofNode },
    { headers: ofNode, method: "POST" },
    { headers: { "Accept-Language": "" }, referrerPolicy: "no-referrer" },
  ];
  return Promise.all(requests.map(async (options) => (await fetch("/v2/keys/", options)).status));
}

/**
 * Runs in a page of another website, and sends requests to the member. Returns "sent" for each `fetch` that resolved,
 * and "refused" for each that rejected.
 */
async function attack({ api, key: stolen }: { api: string; key: string }): Promise<string[]> {
  const body = JSON.stringify({ key: stolen, value: stolen });
  const json = { "Content-Type": "application/json" };
  const requests: readonly [string, RequestInit][] = [
    // Sent without a CORS preflight, but the response is opaque to the page.
    ["/v3/kv/put", { method: "POST", mode: "no-cors", body }],
    ["/v3/kv/put", { method: "POST", headers: json, body }],
    ["/dashboard/api/v3/kv/put", { method: "POST", headers: { ...json, "X-Etcd-Dashboard": "1" }, body }],
    ["/v2/keys/", {}],
  ];
  const outcomes: string[] = [];
  for (const [path, options] of requests) {
    outcomes.push(
      await fetch(api + path, options).then(
        () => "sent",
        () => "refused",
      ),
    );
  }
  return outcomes;
}
