/**
 * Checks each change that members make to a backup archive, at the moment that it takes effect. A later snapshot would
 * hide a false heartbeat or a wrong deletion from a restore at the end of the run.
 */
import type { Clock, Member } from "@etcd-ts/server";
import {
  type Heartbeat,
  isHeartbeatName,
  type MemoryArchive,
  type ObjectOperation,
  parseCheckpointName,
  parseSegmentName,
  partsFolder,
} from "@etcd-ts/server/testing";

/** The time at which the entries up to an index had been applied. */
export interface AppliedTime {
  readonly index: number;
  readonly wallMs: number;
}

/** The checks of one archive, which one cluster writes. `complaints` collects the violations. */
export class ArchiveChecks {
  readonly complaints: string[] = [];
  readonly #archive: MemoryArchive;
  readonly #retentionMs: number;
  /** The times at which the highest index that any member has applied rose. */
  readonly #applied: AppliedTime[] = [];
  #wallOffsetMs: number | undefined;
  /** False after a wall clock has jumped, or a forced start has begun another history. */
  #areTimesComparable = true;

  constructor(archive: MemoryArchive, retentionMs: number) {
    this.#archive = archive;
    this.#retentionMs = retentionMs;
  }

  /** Records when a member applies entries. */
  follow(member: Member): void {
    if (member.options.forceNewCluster === true) this.#areTimesComparable = false;

    member.events.entriesApplied.subscribe(() => {
      const index = member.store.appliedIndex;
      const wallMs = this.#readWall(member.ports.clock);
      if (index > (this.#applied.at(-1)?.index ?? 0)) this.#applied.push({ index, wallMs });
    });
  }

  /** The first time at which any member applied each index that ended a batch; none if a clock has jumped. */
  get appliedTimes(): readonly AppliedTime[] {
    return this.#areTimesComparable ? this.#applied : [];
  }

  /** Checks an operation that has just taken effect. `clock` is that of its process. */
  done({ kind, name }: ObjectOperation, clock: Clock): void {
    const wallMs = this.#readWall(clock);
    if (kind === "put" && isHeartbeatName(name)) this.#checkHeartbeat(name);
    if (kind === "delete") this.#checkDeletion(name, wallMs);
  }

  #readWall(clock: Clock): number {
    const offsetMs = clock.wallMs() - clock.nowMs();
    this.#wallOffsetMs ??= offsetMs;
    if (Math.abs(offsetMs - this.#wallOffsetMs) > 1) this.#areTimesComparable = false;
    return clock.wallMs();
  }

  #checkHeartbeat(name: string): void {
    const { complete }: Heartbeat = JSON.parse(new TextDecoder().decode(this.#archive.objects.get(name)));

    const points = this.#beside(name).flatMap((other) => parseSegmentName(other) ?? parseCheckpointName(other) ?? []);
    const archivedIndex = Math.max(0, ...points.map(({ index }) => index));
    if (archivedIndex < complete.index)
      this.complaints.push(`${name} reports entry ${complete.index}, but its timeline ends at ${archivedIndex}`);

    const owed = this.#applied.findLast(({ wallMs }) => wallMs < complete.timeMs)?.index ?? 0;
    if (this.#areTimesComparable && complete.index < owed)
      this.complaints.push(`${name} reports entry ${complete.index} as the last, although ${owed} had been applied`);
  }

  #checkDeletion(name: string, wallMs: number): void {
    const checkpoints = this.#beside(name).flatMap((other) => parseCheckpointName(other) ?? []);
    if (checkpoints.some((checkpoint) => name.startsWith(partsFolder(checkpoint.name))))
      this.complaints.push(`${name} is deleted before its manifest`);

    const deleted = parseSegmentName(name) ?? parseCheckpointName(name);
    if (deleted === undefined) return;

    const windowStartMs = this.#areTimesComparable ? wallMs - this.#retentionMs : Number.POSITIVE_INFINITY;
    if (!checkpoints.some(({ index, timeMs }) => index >= deleted.index && timeMs <= windowStartMs))
      this.complaints.push(`${name} is deleted, although no snapshot from before the retention window replaces it`);
  }

  /** Returns the names of all objects in the timeline of an object. */
  #beside(name: string): string[] {
    const folder = name.replace(/(?<=\/)(heartbeats|checkpoints|parts|segments)\/.*/, "");
    return [...this.#archive.objects.keys()].filter((other) => other.startsWith(folder));
  }
}
