/** Builds an archive from a description of its timelines, for tests of the rules that compare them. */
import { type InternalRequestField, wrapInternalRequest } from "@etcd-ts/proto";
import { EntryType, noBytes } from "@etcd-ts/raft";
import { addressHash, formatId } from "../../../state/membership/index.ts";
import { writeHeartbeat } from "../archive/heartbeat.ts";
import {
  checkpointName,
  chooseTimeline,
  findTimelines,
  headerOf,
  makeDefault,
  newestHeartbeat,
  newTimelineId,
  Timeline,
  type TimelineHeader,
  type TimelineOverview,
  type TimelineReason,
} from "../archive/index.ts";
import { MemoryObjectStore } from "./memory-object-store.ts";

/** How a timeline begins. Times are in minutes. */
interface Beginning {
  readonly at: number;
  readonly parent?: Timeline;
  readonly reason?: TimelineReason;
  /** The peer URL of its uploader. Default: one of its own. */
  readonly peerUrl?: string;
  /** The timeline whose cluster runs meanwhile, and so stays the default. */
  readonly beside?: Timeline;
  readonly hasSnapshot?: boolean;
  readonly restoredBy?: TimelineHeader["restoredBy"];
}

const originMs = Date.UTC(2027, 0, 1);

/** Returns the Unix time in milliseconds of a minute in a script. */
export function scriptedMs(minute: number): number {
  return originMs + Math.round(minute * 60_000);
}

/** An archive whose timelines have real names, heartbeats and segments, but snapshots without content. */
export class ScriptedArchive {
  readonly store = new MemoryObjectStore();

  /** Starts a timeline. `archive` holds its parent, if that is in another archive. */
  async begin(beginning: Beginning, archive: ScriptedArchive = this): Promise<Timeline> {
    const { at, parent: from, beside, hasSnapshot = true, restoredBy } = beginning;
    const { reason = from === undefined ? "bootstrap" : "restore", peerUrl = `http://at-${at}` } = beginning;
    const timeMs = scriptedMs(at);
    const timeline = new Timeline(this.store, `${Math.round(at).toString(16)}/${newTimelineId(timeMs, 1)}`);
    const parent = from && { ...(await archive.overviewOf(from)).end, timeline: from.path };

    const header = headerOf({ path: timeline.path, parent, reason, appliedIndex: 1 }, await this.timelines());
    await writeHeartbeat(timeline, {
      number: 1,
      header: { ...header, restoredBy },
      beat: 1,
      incarnation: "1",
      address: formatId(addressHash([peerUrl])),
      applied: { index: 0, fingerprint: "" },
      complete: { index: 0, timeMs },
      keyId: "",
      intervalMs: 1_000,
      activity: "running",
      checkpoints: " ",
      problem: "",
    });
    if (hasSnapshot) await this.snapshot(timeline, { at, index: 1 });
    if (beside !== undefined) await this.runUntil(beside, { at, outlives: timeline });
    return timeline;
  }

  /** Adds a snapshot, by default at the timeline's last entry. */
  async snapshot(timeline: Timeline, { at, index }: { readonly at: number; readonly index?: number }): Promise<void> {
    const { end } = await this.overviewOf(timeline);
    const point = { index: index ?? end.index, revision: end.revision, timeMs: scriptedMs(at) };
    await this.store.put(checkpointName(timeline.path, point), noBytes);
  }

  /** Uploads one entry, by default a put. */
  async write(timeline: Timeline, at: number, field: InternalRequestField = "put"): Promise<void> {
    const { end } = await this.overviewOf(timeline);
    const index = end.index + 1;
    const revision = end.revision + Number(field === "put");
    const data = wrapInternalRequest({ headerId: BigInt(index), field, raw: noBytes });

    const entries = [{ term: 1, index, type: EntryType.normal, data }];
    const stamps = [{ index, timeMs: scriptedMs(at), revision, isLate: false }];
    await timeline.append({ previous: undefined, entries, stamps }, revision);
    await this.runUntil(timeline, { at });
  }

  /** Writes a heartbeat. Unless it reports a graceful shutdown, the cluster crashes after its last one. */
  async runUntil(timeline: Timeline, beat: { at: number; stops?: boolean; outlives?: Timeline }): Promise<void> {
    const { end } = await this.overviewOf(timeline);
    const last = (await newestHeartbeat(timeline))!;
    const timeMs = scriptedMs(beat.at);
    await writeHeartbeat(timeline, {
      ...last,
      number: last.number + 1,
      beat: last.beat + 1,
      notice: undefined,
      header: { ...last.header, outlived: [...last.header.outlived, ...(beat.outlives ? [beat.outlives.path] : [])] },
      complete: { index: end.index, timeMs },
      activity: beat.stops ? "stopped" : "running",
      stoppedAtMs: beat.stops ? timeMs : undefined,
    });
  }

  /** Runs `set-default`. With `isOld`, the choice has no positions, as up to release 1.5. */
  async choose(timeline: Timeline, { isOld = false } = {}): Promise<void> {
    await makeDefault(this.store, timeline.path);

    const last = (await newestHeartbeat(timeline))!;
    const { choice } = last.header;
    if (isOld)
      await writeHeartbeat(timeline, { ...last, header: { ...last.header, choice: { ...choice!, ends: undefined } } });
  }

  timelines(): Promise<TimelineOverview[]> {
    return findTimelines(this.store);
  }

  async overviewOf({ path }: Timeline): Promise<TimelineOverview> {
    return chooseTimeline(await this.timelines(), path);
  }
}
