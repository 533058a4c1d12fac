/**
 * The task of a replica's leader: reads the primary's archive and proposes it. It keeps no position of its own. Every round starts
 * from the replicated record, so a new leader, or a retry after any error, continues where the cluster is.
 *
 * Commands are small, because Raft bounds the log in memory by its number of entries.
 */
import { replicapb } from "@etcd-ts/proto";
import {
  ArchiveError,
  type CheckpointInfo,
  chooseTimeline,
  currentTimelines,
  type EntryRun,
  fingerprintOf,
  isArchiveDamage,
  listTimelines,
  Timeline,
} from "../../archive/index.ts";
import type { Clock, Logger, ObjectStore } from "../../ports/index.ts";
import { decodeContent } from "../snapshot/store-content.ts";
import type { ReplicaMachine } from "./replica-machine.ts";
import type { ReplicaSource } from "./replica-source.ts";

type Command = Partial<replicapb.ReplicaCommand>;

/** Dependencies of `ArchiveFollower`: the archive, the `ReplicaRecord`, and a function to propose commands. */
export interface ArchiveFollowerParts {
  /** The primary's archive; undefined if this member was started without `--replica-of`. */
  readonly source: ReplicaSource | undefined;
  readonly machine: Pick<ReplicaMachine, "record">;
  readonly clock: Pick<Clock, "nowMs" | "wallMs" | "setTimer">;
  readonly log: Logger;
  /** Proposes commands in order, and resolves when all are applied. Rejects if any fails, or leadership is lost. */
  propose(commands: readonly Command[]): Promise<void>;
}

const commandBytes = 4 * 1024;
const partBytes = 8 * 1024;
/** The maximum number of proposed commands in flight. */
const windowCommands = 128;
const pollMs = 250;
const checkMs = 1_000;
/** How long a gap in the archive is tolerated: a checkpoint can appear before its segments, and a listing can miss a new object. */
const gapPatienceMs = 3_000;
const timelineCheckMs = 30_000;

/** Follows the archive for one term of leadership, from `run` to `stop`. */
export class ArchiveFollower {
  readonly #parts: ArchiveFollowerParts;
  #store: ObjectStore | undefined;
  #isStopped = false;
  #wake: () => void = () => {};
  #checkedMs = Number.NEGATIVE_INFINITY;
  #timelineCheckedMs = Number.NEGATIVE_INFINITY;
  #isIdle = true;
  /** Since when the entries after the replica's position have been unreadable. */
  #stuckSinceMs: number | undefined;

  constructor(parts: ArchiveFollowerParts) {
    this.#parts = parts;
  }

  /** Follows the archive until `stop`. Never rejects: a problem is recorded for every member to report, and the round is retried. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      const delayMs = await this.#round().then(
        () => pollMs,
        (error: unknown) => this.#report(error).then(() => checkMs),
      );
      if (this.#isStopped) break;
      await new Promise<void>((resolve) => {
        const timer = this.#parts.clock.setTimer(delayMs, resolve);
        this.#wake = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    this.#store?.close();
  }

  stop(): void {
    this.#isStopped = true;
    this.#store?.close();
    this.#wake();
  }

  async #report(error: unknown): Promise<void> {
    if (this.#isStopped) return;
    const { machine, log, propose } = this.#parts;
    const problem = (error as Error).message.replace("with --timeline", "with --replica-timeline");
    if (problem === machine.record?.problem) return;
    log.warn("the replica cannot follow its primary; will retry", { error: problem });
    await propose([{ check: { problem, idleAtMs: 0 } }]).catch(() => {});
  }

  async #round(): Promise<void> {
    const { source, machine, propose } = this.#parts;
    // The install runs before the next entry, so there has to be one.
    if (machine.record?.isInstallDue === true) await propose([{}]);
    if (source === undefined)
      throw new Error("the leader was started without --replica-of: set that flag on every member");
    this.#store ??= await source.open();
    if (machine.record?.source === undefined) {
      const { timeline, checkpoints } = chooseTimeline(await listTimelines(this.#store), source.timeline);
      await this.#load(timeline, checkpoints);
    }
    await this.#follow(new Timeline(this.#store, machine.record!.source!.timeline));
  }

  get #index(): number {
    return this.#parts.machine.record?.position?.index ?? 0;
  }

  async #follow(timeline: Timeline): Promise<void> {
    const { clock, propose } = this.#parts;
    const startedMs = clock.wallMs();
    const obstacle = await this.#copyEntries(timeline);
    if (obstacle === undefined && clock.nowMs() - this.#checkedMs < checkMs) return;
    const checkpoints = await timeline.checkpoints();
    // Clients rely on a revision that never decreases, so a replica that has diverged ahead of its primary keeps its data.
    const revisionMin = this.#parts.machine.record?.position?.revision ?? 0;
    const newer = checkpoints.filter(({ index, revision }) => index > this.#index && revision >= revisionMin);
    if (obstacle !== undefined || newer.length > 0) {
      this.#stuckSinceMs ??= clock.nowMs();
      if (clock.nowMs() - this.#stuckSinceMs < gapPatienceMs) return;
      if (obstacle !== undefined && newer.length === 0) throw obstacle;
      return this.#load(timeline, newer);
    }
    this.#stuckSinceMs = undefined;
    if (checkpoints.length === 0)
      throw new ArchiveError(`timeline ${timeline.path} is no longer in ${timeline.store.url}`);
    await this.#checkTimeline(timeline);
    this.#checkedMs = clock.nowMs();
    await propose([{ check: { problem: "", idleAtMs: this.#isIdle ? startedMs : 0 } }]);
    this.#isIdle = true;
  }

  /** Proposes the entries up to the archive's end. Returns the error if the archive's content prevents that. */
  async #copyEntries(timeline: Timeline): Promise<Error | undefined> {
    const { machine, propose } = this.#parts;
    const from = { index: this.#index, fingerprint: machine.record?.position?.fingerprint || undefined };
    const hasDiverged = () => machine.record?.isDiverged === true;
    try {
      for await (const run of hasDiverged() ? [] : timeline.entriesAfter(from)) {
        const commands = commandsOf(run);
        for (let at = 0; at < commands.length; at += windowCommands)
          await propose(commands.slice(at, at + windowCommands));
        this.#isIdle = false;
        this.#stuckSinceMs = undefined;
        if (hasDiverged()) break;
      }
    } catch (error) {
      if (isArchiveDamage(error)) return error;
      throw error;
    }
    if (!hasDiverged()) return undefined;
    return new ArchiveError(
      `the revision differs from the primary's at entry ${this.#index}; waiting for its next checkpoint`,
    );
  }

  /** Throws if the primary has moved to another timeline. Listing all timelines is costly, so it is rarely done, and only when idle. */
  async #checkTimeline({ store, path }: Timeline): Promise<void> {
    const nowMs = this.#parts.clock.nowMs();
    if (!this.#isIdle || nowMs - this.#timelineCheckedMs < timelineCheckMs) return;
    if (!currentTimelines(await listTimelines(store)).some(({ timeline }) => timeline.path === path)) {
      const advice = "to follow it, start the replica's members on empty data directories";
      throw new ArchiveError(
        `timeline ${path} has ended, because a restored or promoted cluster continues it: ${advice}`,
      );
    }
    this.#timelineCheckedMs = nowMs;
  }

  /** Loads the newest of these checkpoints that is intact. */
  async #load(timeline: Timeline, checkpoints: readonly CheckpointInfo[]): Promise<void> {
    let damage: Error | undefined;
    for (const checkpoint of checkpoints.toReversed()) {
      try {
        return await this.#loadOne(timeline, checkpoint);
      } catch (error) {
        if (!isArchiveDamage(error)) throw error;
        damage ??= error;
      }
    }
    throw damage ?? new ArchiveError(`timeline ${timeline.path} has no complete checkpoint yet`);
  }

  async #loadOne(timeline: Timeline, checkpoint: CheckpointInfo): Promise<void> {
    const { machine, log, propose } = this.#parts;
    const { index, revision, timeMs, name } = checkpoint;
    const { maxLearners } = (await timeline.manifest(checkpoint)).settings;
    log.info("loading a checkpoint of the primary", { checkpoint: name, revision });
    await propose([
      { load: { timeline: timeline.path, position: { index, revision, timeMs, fingerprint: "" }, maxLearners } },
    ]);
    let number = 0;
    async function* proposed(): AsyncGenerator<Uint8Array> {
      for await (const chunk of timeline.content(checkpoint)) {
        for (let at = 0; at < chunk.length; ) {
          const commands: Command[] = [];
          for (; at < chunk.length && commands.length < windowCommands; at += partBytes)
            commands.push({ part: { number: number++, content: chunk.subarray(at, at + partBytes) } });
          const from = at - commands.length * partBytes;
          await propose(commands);
          yield chunk.subarray(from, at);
        }
      }
    }
    // Content that cannot be decoded must be found here: during the install it would stop every member.
    for await (const _ of decodeContent(proposed()).slices);
    if (machine.record?.partCount !== number)
      throw new Error(`a part of checkpoint ${name} was lost on its way to the log`);
    await propose([{ install: true }, {}]);
    this.#stuckSinceMs = undefined;
  }
}

/** Splits a run of archived entries into commands. Each ends with the position after its last entry. */
function commandsOf({ entries, stamps }: EntryRun): Command[] {
  const commands: Command[] = [];
  let [run, bytes, stampAt]: [replicapb.ReplicaEntry[], number, number] = [[], 0, 0];
  for (const entry of entries) {
    run.push(entry);
    bytes += entry.data.length + 1;
    if (bytes < commandBytes && entry !== entries.at(-1)) continue;
    while (stamps[stampAt]!.index < entry.index) stampAt++;
    const { index, revision, timeMs } = stamps[stampAt]!;
    const end = {
      index: entry.index,
      revision: index === entry.index ? revision : 0,
      timeMs,
      fingerprint: fingerprintOf(entry),
    };
    commands.push({ run: replicapb.ReplicaRun.create({ entries: run, reached: end }) });
    [run, bytes] = [[], 0];
  }
  return commands;
}
