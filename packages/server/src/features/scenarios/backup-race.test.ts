/**
 * Runs two copies of a cluster against one archive, with uploads that land late, and freezes one or both at any moment.
 * Set `BACKUP_RACE_SEEDS=2000` to run more seeds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyValue, PutRequest, RangeRequest } from "@etcd-ts/proto";
import { text } from "../../member/testing/index.ts";
import { SeededRandom } from "../../ports/testing/index.ts";
import { isFailure, type MvccStore } from "../../state/mvcc/index.ts";
import { ArchiveError, makeDefault, type TimelineOverview } from "../backup/archive/index.ts";
import type { FullMember } from "../index.ts";
import { FakeHost, MemoryArchive } from "../testing/index.ts";

const intervalMs = 100;
const stepMs = 10;

/** One copy of the cluster. The keys that it writes after the split begin with its name. */
interface Side {
  readonly name: string;
  readonly host: FakeHost;
  readonly member: FullMember;
  /** The step at which the copy stops for good. */
  readonly endStep: number;
}

/** The two copies, and the uploads that are on their way to the shared archive. */
class Race {
  readonly archive = new MemoryArchive();
  readonly sides: Side[] = [];
  /** The name of the side that has uploaded each object since the split, in the order of arrival. */
  readonly uploads: { readonly side: string; readonly object: string }[] = [];
  readonly #random: SeededRandom;
  #pending: { readonly dueStep: number; land(): void }[] = [];
  #step = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  /** Gives two hosts the same past, which a fake host repeats exactly, and starts both against one archive. */
  async split(): Promise<void> {
    const random = this.#random;
    const snapshotIntervalMs = [150, 400, 1e9][random.below(3)]!;
    const schedule = { intervalMs, snapshotIntervalMs, retentionMs: 1e9 };

    for (const name of ["a", "b"]) {
      const host = new FakeHost();
      const past = name === "a" ? this.archive : new MemoryArchive();
      host.backup = () => ({ ...schedule, store: past.connect() });
      const original = await host.start();
      await host.done((done) => void original.published().then(() => done(), done));
      await host.until(() => original.backupStatus()!.newestRestorable?.index === original.appliedIndex);
      await host.done((done) => void original.stop().then(() => done(), done));

      // Another time and another random state give the second copy its own request IDs.
      if (name === "b") await host.pass(1 + host.random.below(5));
      host.backup = () => ({ ...schedule, store: this.#connect(name) });
      const endStep = name === "a" && random.below(3) === 0 ? Number.POSITIVE_INFINITY : 10 + random.below(80);
      this.sides.push({ name, host, member: await host.begin(), endStep });
    }

    for (const { member } of this.sides) member.published().catch(() => {});
  }

  /** Advances the running copies. Each proposes a put in a step with the given chance. */
  async run(stepCount: number, putPercent: number): Promise<void> {
    for (const end = this.#step + stepCount; this.#step < end; this.#step++) {
      for (const { name, host, member } of this.sides.filter(({ endStep }) => this.#step < endStep)) {
        const request = PutRequest.create({ key: text(`${name}${this.#step}`) });
        if (member.serving && this.#random.below(100) < putPercent)
          member.propose("put", PutRequest.encode(request), () => {});
        await host.pass(stepMs);
      }

      for (const { dueStep, land } of this.#pending) if (dueStep === this.#step) land();
      this.#pending = this.#pending.filter(({ dueStep }) => dueStep > this.#step);
    }
  }

  #connect(side: string) {
    const store = this.archive.connect();
    store.intercept = async ({ kind, name }, act) => {
      if (kind !== "put") return act();

      const dueStep = this.#step + this.#random.below(this.#random.below(4) === 0 ? 25 : 3);
      await new Promise<void>((land) => this.#pending.push({ dueStep, land }));
      this.uploads.push({ side, object: name });
      return act();
    };
    return store;
  }
}

function keysOf(store: MvccStore): string[] {
  const result = store.range(RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }));
  assert.ok(!isFailure(result));
  return result.kvs.map((bytes) => new TextDecoder().decode(KeyValue.decode(bytes).key));
}

/** Restores the end of a timeline or, if that is refused, the first point that the message offers. Returns the keys. */
async function restoreOffered(archive: MemoryArchive, { timeline: { path } }: TimelineOverview): Promise<string[]> {
  const replay = await archive.restore({ timeline: path }).catch((error: unknown) => {
    if (!(error instanceof ArchiveError)) throw error;

    const [, unit, value] = /--to-(index|revision) (\d+)/.exec(error.message) ?? assert.fail(error.message);
    return archive.restore({ timeline: path, [unit === "index" ? "toIndex" : "toRevision"]: Number(value) });
  });
  return keysOf(replay.state.store);
}

/** Returns the side that has written a timeline's newest heartbeat, if a segment there has one of its keys. */
function keeperOf({ archive, uploads }: Race, { timeline, heartbeat }: TimelineOverview): string | undefined {
  const own = uploads.filter(({ object }) => object.startsWith(timeline.path));
  const newestName = archive.names(".heartbeat").find((name) => name.startsWith(timeline.path));
  const last = own.findLast(({ object }) => object === newestName);
  if (last === undefined || heartbeat?.notice !== undefined) return undefined;

  // A segment that ends at revision 1 has no key.
  const hasKey = ({ object }: { object: string }) => object.endsWith(".segment") && !object.includes("-r1-");
  return own.some((upload) => upload.side === last.side && hasKey(upload)) ? last.side : undefined;
}

/**
 * Chooses the timeline that a survivor has begun, and checks that no earlier time silently restores the other side's
 * keys.
 */
async function checkEarlierTimes(archive: MemoryArchive, { member }: Side): Promise<void> {
  const all = await archive.timelines();
  const own = all.find(({ timeline }) => timeline.path === member.backupStatus()!.timeline)!;
  if (own.parent === undefined) return;

  await makeDefault(own.timeline.store, own.path);
  const ownKeys = keysOf(member.store);
  const endMs = own.checkpoints[0]!.timeMs;

  // The other side's entries can continue the revision of the branch point, which must not make that point a later one.
  await archive.restore({ toRevision: own.parent.revision }).catch(({ message }: Error) => {
    assert.doesNotMatch(message, /for the branch point|can be restored too/);
  });

  for (let toTimeMs = endMs - 1_000; toTimeMs <= endMs; toTimeMs += 50) {
    archive.warnings.length = 0;
    const replay = await archive.restore({ toTimeMs }).catch((error) => assert.ok(error instanceof ArchiveError));
    if (!replay || keysOf(replay.state.store).every((key) => ownKeys.includes(key))) continue;

    assert.match(archive.warnings.join(), /had another history/);
    if (own.heartbeat!.header.reason === "fork") assert.ok(replay.point.index <= own.parent.index);
  }
}

for (let seed = 1; seed <= Number(process.env["BACKUP_RACE_SEEDS"] ?? 100); seed++) {
  test(`a restore after a split has one history, which is that of a green survivor (seed ${seed})`, async () => {
    const race = new Race(seed);
    await race.split();
    await race.run(100, [3, 15, 50][seed % 3]!);
    await race.run(1_200, 0);

    const { archive, sides } = race;
    for (const overview of await archive.timelines()) {
      if (overview.checkpoints.length === 0) continue;

      const keys = await restoreOffered(archive, overview);
      const owner = sides.find(({ member }) => keys.every((key) => keysOf(member.store).includes(key)));
      assert.ok(owner, `the restored keys are of both sides: ${keys}`);

      const keeper = keeperOf(race, overview);
      if (keeper !== undefined && keys.length > 0)
        assert.equal(owner.name, keeper, "the restore has the keys of the side that has lost the timeline");
    }

    const survivor = sides.find(({ endStep }) => endStep === Number.POSITIVE_INFINITY);
    if (survivor === undefined) return;

    if (survivor.member.backupStatus()!.error === undefined)
      assert.deepEqual(keysOf((await archive.restore()).state.store), keysOf(survivor.member.store));
    await checkEarlierTimes(archive, survivor);
  });
}
