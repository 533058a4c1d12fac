/**
 * Takes the screenshots of the manual: a cluster under load, in light and dark mode, shortly after a member
 * restart.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { type ClusterMember, type EtcdClient, ProcessCluster } from "../../harness/index.ts";
import { openPage } from "./browser.ts";

const workMs = 100_000;
const roundMs = 50;
const services = ["billing", "catalogue", "search", "sessions", "shipping"];

/** The browser, the server binary, and the folder for the screenshots. */
export interface ShotParts {
  readonly browser: Browser;
  readonly binary: string;
  readonly folder: string;
}

/** Takes each screenshot in both themes, as `NAME-light.png` and `NAME-dark.png`. */
export async function takeShots({ browser, binary, folder }: ShotParts): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const cluster = await ProcessCluster.start(3, { binary });
  try {
    const leader = await cluster.leader();
    const others = cluster.members.filter((member) => member !== leader);
    const [seen, restarted] = others as [ClusterMember, ClusterMember];
    await furnish(seen.client);
    const work = keepBusy([leader, seen]);
    await new Promise((resolve) => setTimeout(resolve, workMs / 2));
    await restarted.process!.kill();
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    await cluster.run(restarted, "existing");
    await work;
    for (const colorScheme of ["light", "dark"] as const) {
      const url = `http://127.0.0.1:${seen.ports[0]}/dashboard/`;
      const { page } = await openPage(browser, url, { colorScheme });
      for (const [name, show] of Object.entries(views)) {
        await show(page);
        await page.mouse.move(0, 0);
        await page.waitForTimeout(1_500);
        await page.screenshot({ path: join(folder, `${name}-${colorScheme}.png`) });
      }
      await page.context().close();
    }
  } finally {
    await cluster.stop();
  }
}

const follow = (page: Page, place: string) => page.goto(`${page.url().replace(/#.*/, "")}#${place}`);

const views: Readonly<Record<string, (page: Page) => Promise<unknown>>> = {
  cluster: (page) => follow(page, "cluster"),
  graphs: (page) => follow(page, "graphs/live"),
  keys: async (page) => {
    await follow(page, "keys/v3?key=config%2Fsearch%2Flimits");
    await page.getByRole("button", { name: "History" }).click();
  },
};

/** Fills the store with example data of a few services. */
async function furnish(client: EtcdClient): Promise<void> {
  const put = (key: string, value: object) =>
    client.call("KV.Put", { key: Buffer.from(key), value: Buffer.from(JSON.stringify(value)) });
  for (const [at, name] of services.entries()) {
    await put(`config/${name}/database`, { host: `${name}.db.internal`, port: 5432 });
    for (const perMinute of [600, 900, 1_200]) await put(`config/${name}/limits`, { perMinute, burst: 50 + at });
    for (let node = 1; node <= 4 + at; node++) await put(`nodes/${name}/${node}`, { address: `10.0.${at}.${node}` });
  }
}

/** Sends a varying load to the members, as real services do. */
async function keepBusy(members: readonly ClusterMember[]): Promise<void> {
  const begunMs = performance.now();
  for (let round = 0; performance.now() - begunMs < workMs; round++) {
    const tide = 1 + Math.sin(round / 60) + (round % 400 < 30 ? 2 : 0);
    const calls = members.flatMap(({ client }, at) =>
      Array.from({ length: Math.round((2 + at) * tide) }, (_, i) => {
        const key = Buffer.from(`nodes/${services[(round + i) % services.length]}/${1 + (i % 4)}`);
        return i % 3 === 0
          ? client.call("KV.Put", { key, value: Buffer.from(`{"load":${round % 100}}`) })
          : client.call("KV.Range", { key });
      }),
    );
    // Ignore failed calls, because a member may briefly have no leader.
    await Promise.allSettled(calls);
    await new Promise((resolve) => setTimeout(resolve, roundMs));
  }
}
