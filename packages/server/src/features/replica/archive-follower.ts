/**
 * The task of a replica's leader: reads the primary's archive and proposes its content. It keeps no position of its
 * own. Every round starts from the replicated `ReplicaRecord`, so a new leader, or a retry after any error, continues
 * from the cluster's current position.
 *
 * Commands are kept small, because Raft bounds the log in memory by its number of entries.
 */

import { replicapb } from "@etcd-ts/proto";
import { required } from "../../lib/assert.ts";
import { decodeContent } from "../../member/index.ts";
import type { Clock, Logger, ObjectStore } from "../../ports/index.ts";
import {
  ArchiveError,
  type CheckpointInfo,
  chooseTimeline,
  type EntryRun,
  fingerprintOf,
  isArchiveDamage,
  listTimelines,
  loadFirstUsable,
  type PointSource,
  Timeline,
} from "../backup/archive/index.ts";
import { provenEntriesAfter } from "../backup/index.ts";
import { PrimaryWatch } from "./primary-watch.ts";
import type { ReplicaMachine } from "./replica-machine.ts";

type Command = Partial<replicapb.ReplicaCommand>;

/** The archive that a replica follows. */
export interface ReplicaSource {
  /** Opens the archive without contacting it. The caller closes it. */
  open(): Promise<ObjectStore>;
  /** The timeline to start from, if the archive holds several. */
  readonly timeline: string | undefined;
}

/** Dependencies of `ArchiveFollower`: the archive, the `ReplicaRecord`, and a function to propose commands. */
export interface ArchiveFollowerParts {
  /** The primary's archive; undefined if this member was started without `--replica-of`. */
  readonly source: ReplicaSource | undefined;
  readonly machine: ReplicaMachine;
  readonly clock: Clock;
  readonly log: Logger;
  /** Proposes commands in order, and resolves when all are applied. Rejects if any fails, or leadership is lost. */
  propose(commands: readonly Command[]): Promise<void>;
}

const commandBytes = 4 * 1024;
const partBytes = 8 * 1024;
/** The maximum number of proposed commands in flight. */
const windowCommands = 128;
const pollMsMin = 100;
const pollMsMax = 750;
const checkMs = 1_000;
/**
 * How long a gap in the archive is tolerated: a checkpoint can appear before its segments, and a listing can miss a new
 * object.
 */
const gapTimeoutMs = 3_000;
/**
 * How long a warning is reported after a promotion was requested, so that the member which serves that request sees it.
 */
const warningReportMs = 5_000;

/** Copies the primary's archive into the replica for one term of leadership, from `run` to `stop`. */
export class ArchiveFollower {
  readonly #parts: ArchiveFollowerParts;
  #store: ObjectStore | undefined;
  #isStopped = false;
  #wake: () => void = () => {};
  #checkedMs = Number.NEGATIVE_INFINITY;
  #primary: PrimaryWatch | undefined;
  #refreshCount = 0;
  /** Whether a promotion was requested since the last search for warnings. */
  #isPromotionRequested = false;
  /** The warnings that the last search has found, and the time until which they are reported. */
  #warning: { readonly text: string; readonly untilMs: number } | undefined;
  /** The time since which the entries after the replica's position have been unreadable. */
  #stuckSinceMs: number | undefined;

  constructor(parts: ArchiveFollowerParts) {
    this.#parts = parts;
  }

  /**
   * Follows the archive until `stop`. Never rejects: a problem is recorded for every member to report, and the round is
   * retried.
   */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      const delayMs = await this.#round().then(
        () => Math.min(Math.max(pollMsMin, 0.75 * (this.#primary?.intervalMs ?? 0)), pollMsMax),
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
    const problem = (error as Error).message;
    if (problem === machine.record?.problem) return;
    log.warn("the replica cannot follow its primary; will retry", { error: problem });
    await propose([{ check: replicapb.ReplicaCheck.create({ problem }) }]).catch(() => {});
  }

  async #round(): Promise<void> {
    const { source, machine, propose } = this.#parts;
    // A loaded checkpoint is installed just before the next entry is applied, so propose an empty command to trigger
    // the install.
    if (machine.record?.isInstallDue === true) await propose([{}]);
    if (source === undefined)
      throw new Error("the leader was started without --replica-of: set that flag on every member");

    this.#store ??= await source.open();
    await this.#store.reloadKeys?.();

    if (machine.record?.source === undefined) {
      const chosen = chooseTimeline(await listTimelines(this.#store), source.timeline, "--replica-timeline");
      await this.#load(chosen, chosen.checkpoints);
    }

    const path = machine.record!.source!.timeline;
    if (this.#primary?.timeline.path !== path)
      this.#primary = new PrimaryWatch(new Timeline(this.#store, path), {
        clock: this.#parts.clock,
        isChosen: source.timeline !== undefined,
      });

    await this.#follow(this.#primary);
  }

  get #index(): number {
    return this.#parts.machine.record?.position?.index ?? 0;
  }

  /**
   * Copies new entries, and proposes a status check about once a second. While the primary is idle, only its heartbeats
   * are polled.
   */
  async #follow(primary: PrimaryWatch): Promise<void> {
    const { clock, propose, machine } = this.#parts;
    if (machine.refreshCount !== this.#refreshCount) {
      primary.refresh();
      this.#isPromotionRequested = true;
    }
    this.#refreshCount = machine.refreshCount;

    const work = await primary.poll();
    if (work !== "none" || this.#stuckSinceMs !== undefined) {
      const obstacle = await this.#copyEntries(primary);
      const doubt = await primary.doubtAbout(machine.record?.position);
      if (doubt !== undefined) return await this.#resolve(primary, doubt);

      const isThorough = obstacle !== undefined || work === "all" || this.#stuckSinceMs !== undefined;
      if (isThorough && !(await this.#checkEnd(primary, obstacle))) return;
    }

    primary.listed();
    const successor = primary.successor();
    if (successor !== undefined) return await this.#load(successor, this.#usable(successor.checkpoints));

    const check = primary.check(this.#index);
    if (this.#isPromotionRequested) await this.#findWarnings(primary);
    if (this.#warning !== undefined && clock.nowMs() < this.#warning.untilMs)
      throw new ArchiveError(this.#warning.text);
    if (clock.nowMs() - this.#checkedMs < checkMs - pollMsMin && machine.record?.idleAtMs === check.idleAtMs) return;

    this.#checkedMs = clock.nowMs();
    await propose([{ check }]);
  }

  /**
   * Returns the checkpoints that are not behind the replica. Older ones are unusable, because clients rely on a
   * revision that never decreases.
   */
  #usable(checkpoints: readonly CheckpointInfo[]): CheckpointInfo[] {
    const revisionMin = this.#parts.machine.record?.position?.revision ?? 0;
    return checkpoints.filter(({ index, revision }) => index >= this.#index && revision >= revisionMin);
  }

  /**
   * Looks for the warnings that a restore of the replica's state would print. Only an operator can decide to promote in
   * spite of them.
   */
  async #findWarnings(primary: PrimaryWatch): Promise<void> {
    const { machine, clock } = this.#parts;
    const position = required(machine.record?.position, "a following replica has a position");

    const text = (await primary.warnings(position)).join("; ");
    this.#warning = text === "" ? undefined : { text, untilMs: clock.nowMs() + warningReportMs };
    this.#isPromotionRequested = false;
  }

  /**
   * Replaces a state that is in doubt with a checkpoint. Throws the doubt if there is none that the replica can use.
   */
  async #resolve(primary: PrimaryWatch, doubt: Error): Promise<void> {
    const head = primary.successor() ?? primary;
    try {
      await this.#load(head, this.#usable(await head.timeline.checkpoints()));
    } catch (error) {
      throw isArchiveDamage(error) ? doubt : error;
    }
  }

  /**
   * Returns whether the replica has applied the whole timeline. If it has been stuck for `gapTimeoutMs`, loads a newer
   * checkpoint, or throws if there is none.
   */
  async #checkEnd(primary: PrimaryWatch, found: Error | undefined): Promise<boolean> {
    const { clock } = this.#parts;
    const { timeline } = primary;

    const checkpoints = await timeline.checkpoints();
    const newer = this.#usable(checkpoints).filter(({ index }) => index > this.#index);
    const obstacle = found ?? primary.shortfall(this.#index);
    if (obstacle === undefined && newer.length === 0) {
      this.#stuckSinceMs = undefined;
      if (checkpoints.length > 0) return true;
      throw new ArchiveError(`timeline ${timeline.path} is no longer in ${timeline.store.url}`);
    }

    this.#stuckSinceMs ??= clock.nowMs();
    if (clock.nowMs() - this.#stuckSinceMs < gapTimeoutMs) return false;

    const successor = primary.successor();
    if (successor !== undefined) await this.#load(successor, this.#usable(successor.checkpoints));
    else if (newer.length > 0) await this.#load(primary, newer);
    else throw obstacle!;
    return false;
  }

  /** Proposes the entries up to the archive's end. Returns the error if the archive's content prevents that. */
  async #copyEntries(primary: PrimaryWatch): Promise<Error | undefined> {
    const { machine, propose } = this.#parts;
    const from = { index: this.#index, fingerprint: machine.record?.position?.fingerprint || undefined };
    const hasDiverged = () => machine.record?.isDiverged === true;
    try {
      for await (const run of hasDiverged() ? [] : provenEntriesAfter(primary.timeline, from)) {
        const commands = commandsOf(run);
        for (let at = 0; at < commands.length; at += windowCommands)
          await propose(commands.slice(at, at + windowCommands));
        primary.wrote();
        this.#stuckSinceMs = undefined;
        if (hasDiverged()) break;
      }
    } catch (error) {
      if (isArchiveDamage(error)) return error;
      throw error;
    }

    if (!hasDiverged()) return undefined;
    return new ArchiveError(
      `the state differs from the primary's at entry ${this.#index}; waiting for its next checkpoint`,
    );
  }

  /** Loads the newest of these checkpoints that is intact and not in doubt. */
  async #load(source: PointSource, checkpoints: readonly CheckpointInfo[]): Promise<void> {
    const { timeline } = source;
    const load = (checkpoint: CheckpointInfo) => this.#loadOne(timeline, checkpoint).then(() => checkpoint);

    const { loaded, damage } = await loadFirstUsable(source, checkpoints.toReversed(), load);
    if (loaded === undefined)
      throw damage ?? new ArchiveError(`timeline ${timeline.path} has no complete checkpoint yet`);
  }

  async #loadOne(timeline: Timeline, checkpoint: CheckpointInfo): Promise<void> {
    const { machine, log, propose } = this.#parts;
    const { index, revision, timeMs, name } = checkpoint;
    const { settings, fingerprint = "" } = await timeline.manifest(checkpoint);
    const { maxLearners } = settings;
    log.info("loading a checkpoint of the primary", { checkpoint: name, revision });
    await propose([
      { load: { timeline: timeline.path, position: { index, revision, timeMs, fingerprint }, maxLearners } },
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

    // Decode the content now to detect corruption. During the install, undecodable content would stop every member.
    for await (const _ of decodeContent(proposed()).slices);
    if (machine.record?.partCount !== number)
      throw new Error(`a part of checkpoint ${name} was lost on its way to the log`);

    await propose([{ install: true }, {}]);
    this.#stuckSinceMs = undefined;
  }
}

/** Splits a run of archived entries into commands. Each command ends with the archive position after its last entry. */
function commandsOf({ entries, stamps }: EntryRun): Command[] {
  const commands: Command[] = [];
  let run: replicapb.ReplicaEntry[] = [];
  let bytes = 0;
  let stampAt = 0;
  const stamp = () => required(stamps[stampAt], "the stamps of a run cover all its entries");

  for (const entry of entries) {
    run.push(entry);
    bytes += entry.data.length + 1;
    if (bytes < commandBytes && entry !== entries.at(-1)) continue;

    while (stamp().index < entry.index) stampAt++;
    const { index, revision, timeMs } = stamp();
    const end = {
      index: entry.index,
      revision: index === entry.index ? revision : 0,
      timeMs,
      fingerprint: fingerprintOf(entry),
    };
    commands.push({ run: replicapb.ReplicaRun.create({ entries: run, reached: end }) });
    run = [];
    bytes = 0;
  }
  return commands;
}
