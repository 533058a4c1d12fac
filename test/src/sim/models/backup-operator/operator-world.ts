/**
 * The sites and simulated time of one run of the operator model, and the invariants that every healthy status must
 * satisfy.
 */

import type { Member } from "@etcd-ts/server";
import { isPlainName, keyIdOfObject, MemoryArchive, SeededRandom } from "@etcd-ts/server/testing";
import { Cluster } from "../../cluster/cluster.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { type Host, intervalMs, type Reading, readingOf, Site, type Surroundings } from "./site.ts";

const stepMs = 50;
/** The number of microtask turns to await after each step of the clock, so that pending promises settle. */
const hopsMax = 120;
/**
 * Maximum delay between the acknowledgement of a write and the time at which another member applies and timestamps it.
 */
const slackMs = 3 * stepMs;

/** A production cluster, the other sites that an operator has started, and the backup archive that they share. */
export class OperatorWorld extends Cluster implements Surroundings {
  readonly random: SeededRandom;
  readonly archive: MemoryArchive;
  mutation: ProcessMutation | undefined;
  readonly sites: Site[] = [];
  /** The number of backup and replica statuses that reported no problem, and were checked for accuracy. */
  readonly checked = { backups: 0, replicas: 0 };
  /**
   * The IDs of all encryption keys that the operator has created, newest first. Empty if the run uses no encryption.
   */
  keys: readonly string[];
  production: Site;

  constructor(seed: number, archive = new MemoryArchive()) {
    super();
    this.random = new SeededRandom(seed);
    this.archive = archive;
    this.keys = this.random.below(3) === 0 ? [] : ["key0"];
    this.production = this.addSite("production", this.random.below(3) === 0 ? 3 : 1);
  }

  addSite(role: string, size = 1): Site {
    const site = new Site(this, { name: `${role}${this.sites.length}`, size, keys: this.keys });
    this.sites.push(site);
    return site;
  }

  /** Returns a random item, or undefined if the list is empty. */
  pick<Item>(items: readonly Item[]): Item | undefined {
    return items[this.random.below(Math.max(1, items.length))];
  }

  /**
   * Advances the clock by a number of upload intervals. A random subset of the sites receives writes during that time.
   */
  async pass(intervals: number): Promise<void> {
    const busy = this.sites.filter(() => this.random.below(2) === 0);
    for (let leftMs = intervals * intervalMs; leftMs > 0; leftMs -= stepMs) {
      for (const site of busy) if (this.random.below(8) === 0) site.write();
      await this.leap(stepMs, hopsMax);
    }
  }

  /**
   * Advances the clock without writes until `condition` holds, for at most `intervals` upload intervals. Returns
   * whether it holds.
   */
  async until(condition: () => boolean, intervals: number): Promise<boolean> {
    for (let leftMs = intervals * intervalMs; leftMs > 0 && !condition(); leftMs -= stepMs)
      await this.leap(stepMs, hopsMax);
    return condition();
  }

  /** Advances the clock until `work` settles, and returns its result. */
  async finish<Result>(work: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    work.then(settle, settle);
    if (!(await this.until(() => isSettled, 300))) throw new Error("an operation did not finish");
    return await work;
  }

  /**
   * Records a violation for each backup or replica that wrongly reports itself healthy. If the run uses encryption,
   * also records one for each unencrypted object other than a heartbeat.
   */
  async check(): Promise<void> {
    const green = this.sites.flatMap((site) => site.hosts.filter(isGreen).map((host) => ({ site, host })));
    for (const { site, host } of green) await this.#checkBackup(site, host);
    for (const replica of this.sites.flatMap(({ members }) => members)) {
      const { state, problem, lagMs } = replica.replica.status();
      if (state !== "following" || problem !== "") continue;
      this.checked.replicas++;
      for (const { site } of green)
        this.#compare(site, { subject: "a following replica", reading: readingOf(replica), lagMs });
    }
    if (this.keys.length === 0) return;
    for (const [name, bytes] of this.archive.objects)
      if (!isPlainName(name) && keyIdOfObject(bytes) === undefined) this.complaints.push(`${name} is plain text`);
  }

  async #checkBackup(site: Site, host: Host): Promise<void> {
    const subject = `the default restore, while ${site.name}/${host.name} is green,`;
    const { lagMs } = host.process!.member!.backupStatus()!;
    this.checked.backups++;
    this.archive.keys = host.keys;
    try {
      const replay = await this.archive.restore();
      this.#compare(site, { subject, reading: readingOf(replay.state), lagMs });
      replay.close();
    } catch (error) {
      this.complaints.push(`${subject} fails: ${(error as Error).message}`);
    }
  }

  #compare(site: Site, { subject, reading, lagMs }: { subject: string; reading: Reading; lagMs: number }): void {
    const owed = site.acknowledged.findLast(({ atMs }) => atMs < this.clock.nowMs() - lagMs - slackMs)?.revision ?? 0;
    if (!site.values.has(reading.value))
      this.complaints.push(`${subject} has ${reading.value}, which ${site.name} never had`);
    else if (reading.revision < owed)
      this.complaints.push(
        `${subject} has revision ${reading.revision} with a lag of ${lagMs} ms, but ${site.name} had ${owed}`,
      );
  }
}

/** Returns whether `etcdctl snapshot backup-status` would exit with 0 for a host of a writable cluster. */
export function isGreen({ process }: Host): boolean {
  const member: Member | undefined = process?.member;
  return member?.serving === true && !member.replica.isReadOnly && member.backupStatus()!.error === undefined;
}
