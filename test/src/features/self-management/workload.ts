/** The clients that use a cluster while its membership changes: a `WriteLoad` and a `Bystander`. */
import assert from "node:assert/strict";
import {
  Bystander,
  type ClusterMember,
  describeBystander,
  type ProcessCluster,
  SeededRandom,
} from "../../harness/index.ts";
import { readChanges, WriteLoad } from "../backup/index.ts";

/** Runs a `WriteLoad` and a `Bystander` against the cluster, from `start` until `check` or `stop`. */
export class Workload {
  readonly #cluster: ProcessCluster;
  readonly #load: WriteLoad;
  #bystander: Bystander | undefined;

  private constructor(cluster: ProcessCluster, bystander: Bystander) {
    this.#cluster = cluster;
    this.#bystander = bystander;
    this.#load = new WriteLoad(cluster, new SeededRandom(1));
  }

  /** Starts both clients. The bystander authenticates with `token`. */
  static async start(cluster: ProcessCluster, token: string): Promise<Workload> {
    const endpoints = cluster.members.map(({ endpoint }) => endpoint);
    return new Workload(cluster, await Bystander.start({ endpoints, token, ttlSeconds: 5, expectsFaults: true }));
  }

  /** Sets the members that the bystander connects to. The write load always uses all current members. */
  follow(members: readonly ClusterMember[]): void {
    this.#bystander?.follow(members.map(({ endpoint }) => endpoint));
  }

  /**
   * Stops both clients, and checks that the bystander saw no problem and that no acknowledged write is lost. Returns a
   * summary.
   */
  async check(): Promise<string> {
    await this.#load.stop();
    const report = await this.#bystander!.stop();
    this.#bystander = undefined;
    assert.deepEqual(report.problems, []);

    await this.#cluster.agreeOnKeys();
    const { acknowledged } = this.#load;
    assert.ok(acknowledged.length > 0, "the load made no progress");

    const lastRevision = acknowledged.reduce((most, { revision }) => Math.max(most, revision), 0);
    const changes = await readChanges(this.#cluster.members.at(-1)!.client, lastRevision);
    const stored = new Set(changes.map(({ revision, key, value }) => `${revision} ${key}=${value}`));
    const lost = acknowledged.filter(({ revision, pair }) => !stored.has(`${revision} ${pair}`));
    assert.deepEqual(lost, []);

    return `${acknowledged.length} acknowledged writes, none lost; ${describeBystander(report)}`;
  }

  /** Stops whatever still runs, without checking anything. */
  async stop(): Promise<void> {
    await this.#load.stop();
    await this.#bystander?.stop();
  }
}
