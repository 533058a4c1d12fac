/** Runs one plan, and checks the promise of docs/space.md: below half of the quota, writes resume by themselves. */
import assert from "node:assert/strict";
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  CompactionRequest,
  KeyValue,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  RangeRequest,
  TxnRequest,
} from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import { isFailure, type SeededRandom } from "@etcd-ts/server/testing";
import { GoStore } from "./go-store.ts";
import { type Batch, Load, type Plan } from "./load.ts";
import { killed, SpaceHost } from "./space-host.ts";

/** The figures of one run. A refusal lasts until the next write succeeds, without the time that a download is open. */
export interface Outcome {
  /** The transactions, and those that were refused at least once: during a download, or otherwise. */
  writes: number;
  refusedForReader: number;
  refused: number;
  longestRefusalMs: number;
  defragmentations: number;
  /** Whether the current keys turned out to need half of the quota, so that nothing was promised. */
  isVoid: boolean;
}

type Download = Awaited<ReturnType<Member["stateReader"]["view"]>>;

const refusalMsMax = 30_000;
const retryMs = 100;
/** The time for which a download stays open while writes are refused, unless a crash ends it. */
const readerRefusalMs = 5_000;

/** Runs a plan on the smallest disk that both rules of the manual allow. Rejects if the promise is broken. */
export async function runLoad(plan: Plan, random: SeededRandom): Promise<Outcome> {
  const { quotaBytes, isCompressed, compactor, hasGoMember } = plan;
  // Every compaction hashes the whole store, so a short retention would make a large run take an hour.
  const retentionMs = quotaBytes > 2 ** 28 ? 200_000 : 5_000;
  const options = {
    quotaBackendBytes: quotaBytes,
    autoDefrag: true,
    autoDisarmNospace: compactor !== "client",
    earlyCompaction: compactor !== "client",
    ...(compactor === "retention" && { autoCompaction: { mode: "periodic", retentionMs } as const }),
  };
  const diskBytes = Math.max(quotaBytes + 640e6, 2 * quotaBytes + 1);
  const host = new SpaceHost({ diskBytes, isCompressed, hasGoMember, options });

  try {
    await host.start();
    return await new Run(host, { plan, random }).run();
  } catch (error) {
    throw new Error([String(error), JSON.stringify(plan), ...host.log.slice(-12)].join("\n"), { cause: error });
  } finally {
    await host.close();
  }
}

class Run {
  readonly #host: SpaceHost;
  readonly #plan: Plan;
  readonly #random: SeededRandom;
  readonly #load: Load;
  readonly #outcome = { writes: 0, refusedForReader: 0, refused: 0, longestRefusalMs: 0, isVoid: false };
  readonly #goStore = new GoStore();
  #download: Download | undefined;

  constructor(host: SpaceHost, { plan, random }: { readonly plan: Plan; readonly random: SeededRandom }) {
    this.#host = host;
    this.#plan = plan;
    this.#random = random;
    this.#load = new Load(plan, random);
  }

  async run(): Promise<Outcome> {
    const host = this.#host;
    const events = this.#drawEvents();

    for (let writtenBytes = 0; events.length > 0 && !this.#outcome.isVoid; ) {
      const batch = this.#load.next();
      await this.#write(batch);
      assert(host.freeBytes >= 0, "the disk is full");
      if (this.#plan.hasGoMember) this.#checkGoStore(batch);
      await host.pass(this.#plan.pauseMs);

      writtenBytes += batch.bytes;
      while (writtenBytes >= (events[0]?.share ?? Infinity) * this.#plan.quotaBytes) await events.shift()!.run();
    }

    this.#endDownload();
    this.#checkKeys();
    const defragmentations = host.log.filter((line) => line.includes("finished automatic defragmentation")).length;
    return { ...this.#outcome, defragmentations };
  }

  /** Returns what happens besides the writes, ordered by the fraction of the quota that has been written by then. */
  #drawEvents() {
    const { writtenShare, snapshotCount, restartCount, usesLeases, compactor } = this.#plan;
    const random = this.#random;
    const sometimes = (count: number) => Array.from({ length: count }, () => writtenShare * random.fraction());
    const every = (share: number) => Array.from({ length: writtenShare / share }, (_, at) => at * share);
    const events = (shares: readonly number[], run: () => unknown) => shares.map((share) => ({ share, run }));

    const starts = sometimes(snapshotCount);
    const ends = starts.map((share) => share + random.pick([0.2, 1, 2]));
    const last = Math.max(writtenShare, ...ends) + 0.1;
    return [
      ...events(starts, () => this.#beginDownload()),
      ...events([...ends, last], () => this.#endDownload()),
      ...events(sometimes(restartCount), () => this.#restart()),
      ...events(usesLeases ? every(0.1) : [], () => this.#replaceLease()),
      ...events(compactor === "client" || compactor === "both" ? every(0.25) : [], () => this.#compact()),
    ].sort((a, b) => a.share - b.share);
  }

  /** Repeats a transaction until it succeeds, as a client does. */
  async #write(batch: Batch): Promise<void> {
    const { clock } = this.#host;
    const outcome = this.#outcome;
    const raw = TxnRequest.encode(TxnRequest.create({ success: [...batch.operations] }));
    const attempt = async () => this.#host.member.admits(raw.length) && (await this.#propose("txn", raw));

    outcome.writes++;
    let isWritten = await attempt();
    // A member disarms its alarm without a flag only if a download was the cause. Other alarms need the operator, as
    // do all beside a Go member.
    const isForReader =
      this.#download !== undefined &&
      this.#host.member.local.backendQuota.usage.inUseBytes < 0.8 * this.#plan.quotaBytes;
    const needsOperator = !isForReader && (this.#plan.hasGoMember || this.#plan.compactor === "client");
    if (!isWritten) outcome[this.#download === undefined ? "refused" : "refusedForReader"]++;

    for (let sinceMs = clock.nowMs(); !isWritten; isWritten = await attempt()) {
      await this.#host.pass(retryMs);
      if (this.#plan.compactor === "client") await this.#compact();
      if (needsOperator) await this.#disarm();

      const refusalMs = clock.nowMs() - sinceMs;
      if (this.#download === undefined) outcome.longestRefusalMs = Math.max(outcome.longestRefusalMs, refusalMs);
      if (this.#download !== undefined && refusalMs > (this.#plan.crashes ? 0 : readerRefusalMs)) {
        if (this.#plan.crashes) await this.#restart();
        else this.#endDownload();
        sinceMs = clock.nowMs();
      } else if (refusalMs > refusalMsMax) return await this.#failUnlessVoid();
    }
    batch.confirm();
  }

  #checkGoStore({ operations }: Batch): void {
    const { currentRevision, compactRevision, isCompacting, sizes } = this.#host.member.store;
    this.#goStore.compact(compactRevision);
    this.#goStore.write(operations, currentRevision);
    if (this.#goStore.usedBytes < this.#plan.quotaBytes) return;
    assert.fail(`the Go member has reached its quota: ${JSON.stringify({ isCompacting, estimate: sizes.inBolt })}`);
  }

  async #disarm(): Promise<void> {
    const { memberId, space } = this.#host.member;
    const request = AlarmRequest.encode({ action: AlarmAction.DEACTIVATE, memberId, alarm: AlarmType.NOSPACE });
    if (space.report.hasRoom) await this.#propose("alarm", request);
  }

  async #failUnlessVoid(): Promise<void> {
    const host = this.#host;
    const state = JSON.stringify({ ...host.member.sizes, freeBytes: host.freeBytes });
    const log = host.log.slice(-5).join("\n");

    host.diskBytes = Number.MAX_SAFE_INTEGER;
    await this.#compact();
    await host.finish(host.member.store.hurryCompaction().then(() => host.member.defragment()));
    const share = host.member.sizes.sizeBytes / this.#plan.quotaBytes;
    assert(share >= 0.5, `writes stay refused with current keys at ${Math.round(100 * share)} %: ${state}\n${log}`);
    Object.assign(this.#outcome, { isVoid: true, longestRefusalMs: 0 });
  }

  /** Resolves with whether the request has succeeded. Only a full store or a repeated compaction may refuse it. */
  async #propose(field: Parameters<Member["propose"]>[0], raw: Uint8Array): Promise<boolean> {
    const proposing = new Promise<Error | undefined>((done) => this.#host.member.propose(field, raw, done));
    const error = await this.#host.finish(proposing);
    if (error !== undefined && !/space exceeded|has been compacted/.test(error.message)) throw error;
    return error === undefined;
  }

  async #compact(): Promise<void> {
    const { currentRevision: revision, compactRevision } = this.#host.member.store;
    if (revision > compactRevision)
      await this.#propose("compaction", CompactionRequest.encode({ revision, physical: false }));
  }

  async #replaceLease(): Promise<void> {
    const old = this.#load.lease;
    const request = LeaseGrantRequest.create({ id: old + 1n, ttl: 1_000_000 });
    if (!(await this.#propose("leaseGrant", LeaseGrantRequest.encode(request)))) return;

    this.#load.lease = request.id;
    if (old === 0n) return;
    await this.#propose("leaseRevoke", LeaseRevokeRequest.encode({ id: old }));
    this.#load.revoked(old);
  }

  async #beginDownload(): Promise<void> {
    this.#download ??= await this.#host.finish(this.#host.member.stateReader.view());
  }

  /** Fails if the member has cut the download off. */
  #endDownload(): void {
    const download = this.#download;
    this.#download = undefined;
    download?.get("meta", Uint8Array.of(1));
    download?.close();
  }

  async #restart(): Promise<void> {
    const { member } = this.#host;
    // A failed member writes nothing more, so its files are those of a killed process.
    if (this.#plan.crashes) member.local.events.failed.emit(killed);
    this.#download?.close();
    this.#download = undefined;
    await this.#host.finish(member.stop());
    await this.#host.start();
  }

  #checkKeys(): void {
    const all = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
    const result = this.#host.member.store.range(all);
    assert(!isFailure(result));

    const { keys } = this.#load;
    assert.equal(result.kvs.length, keys.size, "the store has other keys than were written");
    for (const { key, value } of result.kvs.map((record) => KeyValue.decode(record))) {
      const name = Buffer.from(key).toString();
      assert(Buffer.compare(value, keys.get(name)?.value ?? key) === 0, `${name} has another value than was written`);
    }
  }
}
