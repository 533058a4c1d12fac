/**
 * `--discovery URL`: the initial members find each other below a key of a v2 key space, where an operator has stored
 * the cluster size. Each registers under its ID and waits until enough members have; later ones fail with "cluster is
 * full". The service is needed only for bootstrap.
 */
import { waitMs } from "../../lib/wait.ts";
import type { Clock, DiscoveringMember, Logger, WebClient } from "../../ports/index.ts";
import { formatId, parseInitialCluster } from "../../state/membership/index.ts";
import { Backoff } from "./backoff.ts";
import { DiscoveryFullError } from "./cluster-full.ts";
import { type V2Entry, V2Service } from "./v2-service.ts";

/** Dependencies of v2 discovery: the service's HTTP client, and a clock for the backoff. */
export interface V2DiscoveryPorts {
  readonly web: WebClient;
  readonly clock: Clock;
  readonly log: Logger;
}

const pauseMs = 1_000;

interface Found {
  readonly size: number;
  readonly entries: readonly V2Entry[];
  readonly index: number;
}

/**
 * Registers this member, waits for the others, and resolves with the initial cluster; rejects with etcd's error texts.
 */
export async function discoverV2(ports: V2DiscoveryPorts, url: string, self: DiscoveringMember): Promise<string> {
  const { log } = ports;
  const service = new V2Service(ports.web, url);
  const name = formatId(self.memberId);
  const backoff = new Backoff(ports);
  const look = () => backoff.retry("cluster status check", () => lookAt(service, name));
  await look();
  await register({ service, backoff }, { ...self, name });

  let found = await look();
  while (found.entries.length < found.size) {
    log.info("found peers from discovery server; waiting for more", {
      "discovery-url": url,
      "found-peers": found.entries.length,
      "needed-peers": found.size - found.entries.length,
    });

    const { index } = found;
    await backoff.retry("waiting for other nodes", () => service.waitForChange(index));
    found = await look();

    // Avoid a busy loop if the service does not support long polling.
    if (found.index <= index) await waitMs(ports.clock, pauseMs);
  }

  log.info("found all needed peers from discovery server", { "discovery-url": url, "found-peers": found.size });
  return clusterOf(found);
}

/** Reads the cluster size and the registered members. Rejects if the cluster is full without this member. */
async function lookAt(service: V2Service, self: string): Promise<Found> {
  const size = await service.size();
  const { entries, index } = await service.entries();
  const place = entries.findIndex(({ name }) => name === self);
  if ((place < 0 ? entries.length : place) >= size) throw new DiscoveryFullError();
  return { size, entries: entries.slice(0, size), index };
}

interface Registering {
  readonly service: V2Service;
  readonly backoff: Backoff;
}

async function register({ service, backoff }: Registering, self: DiscoveringMember & { name: string }): Promise<void> {
  // A request without a response may have succeeded, so a retry may find the key that it created.
  let mayBeThere = self.resuming;
  await backoff.retry("register member itself", async () => {
    const expected = mayBeThere;
    mayBeThere = true;
    const isNew = await service.create(self.name, self.entry);
    if (!isNew && !expected) throw new Error("discovery: found duplicate id");
  });
}

function clusterOf({ entries, size }: Found): string {
  const text = entries.map(({ value }) => value).join(",");
  const cluster = parseInitialCluster(text);
  if (!cluster.ok) throw new Error("discovery: invalid URL");
  if (cluster.value.size !== size) throw new Error("discovery: found duplicate name");
  return text;
}
