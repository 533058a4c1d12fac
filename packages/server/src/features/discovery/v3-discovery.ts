/**
 * `--discovery-token`: the initial members find each other in the v3 key space of another cluster, where an operator
 * has stored the cluster size. The keys are etcd's, so Go members can take part:
 *
 *   /_etcd/registry/TOKEN/_config/size           the number of initial members
 *   /_etcd/registry/TOKEN/members/ID             NAME=URL,… of one member; those with the lowest create revisions form
 *                                                the cluster
 */
import { waitMs } from "../../lib/wait.ts";
import type { Clock, DiscoveringMember, Logger } from "../../ports/index.ts";
import { formatId, parseInitialCluster } from "../../state/membership/index.ts";
import { Backoff } from "./backoff.ts";
import { DiscoveryFullError } from "./cluster-full.ts";
import type { V3Entry, V3Keys } from "./v3-keys.ts";

/** Dependencies of v3 discovery: the service's keys, and a clock for the backoff. */
export interface V3DiscoveryPorts {
  readonly keys: V3Keys;
  readonly clock: Clock;
  readonly log: Logger;
}

const pauseMs = 1_000;

interface Found {
  readonly size: number;
  readonly entries: readonly V3Entry[];
  readonly revision: number;
}

/**
 * Registers this member, waits for the others, and resolves with the initial cluster; rejects with etcd's error texts.
 */
export async function discoverV3(ports: V3DiscoveryPorts, token: string, self: DiscoveringMember): Promise<string> {
  const { keys, log } = ports;
  const registry = new Registry(keys, token);
  const own = registry.keyOf(self.memberId);
  const backoff = new Backoff(ports);
  const look = () => backoff.retry("cluster status check", () => registry.lookFor(own));
  await look();
  await backoff.retry("register member itself", () => keys.put(own, self.entry));
  log.info("register member itself successfully", { memberKey: own, memberInfo: self.entry });

  let found = await look();
  while (found.entries.length < found.size) {
    log.info("waiting for peers from discovery service", {
      clusterSize: found.size,
      "found-peers": found.entries.length,
    });

    const { revision } = found;
    await backoff.retry("waiting for other members", () => registry.waitForChange(revision));
    found = await look();

    // Avoid a busy loop if the watch ends without a change, for example because it is refused.
    if (found.revision <= revision) await waitMs(ports.clock, pauseMs);
  }

  log.info("found all needed peers from discovery service", { clusterSize: found.size });
  const text = found.entries.map(({ value }) => value).join(",");
  if (!parseInitialCluster(text).ok) throw new Error("discovery: invalid peer URL");
  return text;
}

class Registry {
  readonly #keys: V3Keys;
  readonly #root: string;
  readonly #members: string;

  constructor(keys: V3Keys, token: string) {
    const parts = token.split("/").filter((part) => part !== "");
    this.#keys = keys;
    this.#root = ["/_etcd/registry", ...parts].join("/");
    this.#members = `${this.#root}/members`;
  }

  keyOf(memberId: bigint): string {
    return `${this.#members}/${formatId(memberId)}`;
  }

  waitForChange(revision: number): Promise<void> {
    return this.#keys.waitForChange(this.#members, revision);
  }

  /**
   * Reads the cluster size and the registered members. Rejects if the cluster is full and the key `own` is not among
   * its members.
   */
  async lookFor(own: string): Promise<Found> {
    const size = await this.#size();
    const { entries, revision } = await this.#keys.list(this.#members);
    const bootstrapMembers = entries
      .filter(({ value }) => value.includes("="))
      .sort((a, b) => a.createRevision - b.createRevision);
    const at = bootstrapMembers.findIndex(({ key }) => key === own);
    if ((at < 0 ? bootstrapMembers.length : at) >= size) throw new DiscoveryFullError();
    return { size, entries: bootstrapMembers.slice(0, size), revision };
  }

  async #size(): Promise<number> {
    const text = await this.#keys.get(`${this.#root}/_config/size`);
    if (text === undefined) throw new Error("discovery: size key not found");
    if (!/^\+?\d{1,9}$/.test(text) || Number(text) === 0) throw new Error("discovery: size key is bad");
    return Number(text);
  }
}
