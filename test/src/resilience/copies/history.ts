/**
 * Generates the history of a cluster with one voter, a learner, a witness and a continuous backup. Every start of a
 * member, here or on a copy, has different flags.
 */
import { services } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import {
  type ClusterHost,
  MemoryArchive,
  MemoryWitnessStore,
  OfflineHost,
  SeededRandom,
} from "@etcd-ts/server/testing";
import { Site } from "./site.ts";
import { Writes } from "./writes.ts";

const rounds = 4;
const autopilot = { deadMemberMs: 0, minVoters: 5, slowDiskMs: 0 };
/** One checkpoint only, so that a restore and a replica replay the whole history. */
const backupSchedule = { intervalMs: 200, snapshotIntervalMs: 1e9, retentionMs: 1e10 };

/** A seeded history. Four consecutive seeds cover both cluster versions, each with and without a promotion. */
export class History {
  readonly archive = new MemoryArchive();
  readonly source: Site;
  readonly writes: Writes;
  /** Whether the cluster began as a replica. Only such a cluster takes Raft snapshots; the others keep their WAL. */
  readonly isPromoted: boolean;
  readonly version: "3.5.21" | "3.7.1";
  readonly #random: SeededRandom;
  readonly #witness = new Map<string, Uint8Array>();
  /** The voter's files at the end of the history. */
  #crashed!: Pick<ClusterHost, "disk" | "store">;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.isPromoted = seed % 2 === 0;
    this.version = seed % 4 < 2 ? "3.7.1" : "3.5.21";
    this.source = new Site("source", this.version);
    this.writes = new Writes(this.source, this.#random);
  }

  get learner(): ClusterHost {
    return this.source.hosts[1]!;
  }

  /** Returns random values for the flags that applying an entry might read. */
  flags(): ClusterHost["options"] {
    const random = this.#random;
    return {
      maxLearners: 1 + random.below(4),
      heartbeatMs: random.pick([50, 100]),
      electionMs: random.pick([500, 1000, 2500]),
      strictReconfigCheck: random.percent(50),
      maxTxnOps: random.pick([64, 128]),
      maxRequestBytes: random.pick([100_000, 1_500_000]),
      quotaBackendBytes: random.pick([undefined, 1e9]),
      authTokenTtlSeconds: random.pick([60, 300]),
      compactionBatchLimit: random.pick([2, 1000]),
      applySliceKeys: random.pick([1, 1000]),
      snapshotCount: this.isPromoted ? random.pick([30, 100]) : 10_000,
    };
  }

  /** Runs the history, and waits until it is archived. */
  async generate(): Promise<void> {
    const { source, writes } = this;
    await this.#bootstrap();

    for (let round = 0; round < rounds; round++) {
      await writes.changeAll();
      if (round === 1) await writes.expire();
      await (this.#random.percent(70) ? source.kill(source.host) : source.stop());
      await this.boot(source.host);
      await this.#archived();
    }

    // The store stays as it is now, as if the next backend commit had not finished before a crash.
    const store = source.host.store.copy();
    await writes.changeAll();
    await writes.finish();

    // A Raft snapshot waits for a backend commit, so the store cannot be older than one.
    this.#crashed = { disk: source.host.disk.copy(), store: this.isPromoted ? source.host.store.copy() : store };
    await this.#archived();
  }

  /** Starts a member of the source cluster. */
  boot(host: ClusterHost, flags: ClusterHost["options"] = {}): Promise<Member> {
    return this.source.boot({ ...this.flags(), autopilot, ...flags }, host);
  }

  /** Rebuilds the learner's store: from its WAL if that is complete, and otherwise from the voter. */
  async rebuildLearner(): Promise<Member> {
    const { source, learner } = this;
    await source.kill(learner);
    await source.finish(new OfflineHost(source, learner).scheduleRebuild());
    return this.boot(learner);
  }

  /** Returns a site with an empty disk. */
  emptySite(name = "copy"): Site {
    return new Site(name, this.version);
  }

  /** Returns a site with the files of the voter, as a crash shortly after the last write would have left them. */
  crashedSite(): Site {
    const site = this.emptySite("source");
    site.host.disk = this.#crashed.disk.copy().killProcess({ clock: site.clock });
    site.host.store.take(this.#crashed.store.copy());
    return site;
  }

  async #bootstrap(): Promise<void> {
    const { source } = this;
    if (this.isPromoted) await this.#promote();

    source.morePorts = () => ({
      backup: { ...backupSchedule, store: this.archive.connect() },
      witness: { open: async () => new MemoryWitnessStore(this.#witness) },
    });
    const member = await this.boot(source.host, { maxLearners: 1 });
    await this.#archived();

    await source.call(services.Cluster.MemberAdd, { peerUrls: [source.add("learner").url], isLearner: true });
    await this.boot(this.learner);
    await source.until(() => member.extensions.autopilot.value !== undefined);
    await source.finish(member.witness.set("memory://witness"));
    await this.writes.setUp();
  }

  async #promote(): Promise<void> {
    const { source } = this;
    const archive = new MemoryArchive();
    const primary = this.emptySite("primary");
    primary.morePorts = () => ({ backup: { ...backupSchedule, store: archive.connect() } });
    await primary.boot();
    await primary.call(services.KV.Put, { key: Buffer.from("inherited") });
    await primary.until(() => primary.member.backupStatus()?.newestRestorable?.revision === 2);

    source.morePorts = () => ({ replicaSource: { open: async () => archive.connect(), timeline: undefined } });
    await source.boot();
    await source.call(services.Replica.Promote, { bumpRevision: 1000 });
    await source.stop();
  }

  async #archived(): Promise<void> {
    const { member } = this.source;
    const { appliedIndex } = member;
    await this.source.until(() => (member.backupStatus()?.newestRestorable?.index ?? 0) >= appliedIndex);
  }
}
