/** Builds an archive from a description of its timelines, for tests of the rules that compare them. */

import { type InternalRequestField, wrapInternalRequest } from "@etcd-ts/proto";
import { EntryType, noBytes } from "@etcd-ts/raft";
import { writeHeartbeat } from "../archive/heartbeat.ts";
import {
  checkpointName,
  chooseTimeline,
  clusterOf,
  currentTimelines,
  endsOf,
  findTimelines,
  makeDefault,
  newestHeartbeat,
  newTimelineId,
  nextRecord,
  Timeline,
  type TimelineHeader,
  type TimelineOverview,
  type TimelineReason,
  writeRecord,
} from "../archive/index.ts";
import { isWrite } from "../last-write.ts";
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

    const givesUp = endsOf(currentTimelines(await this.timelines()));
    await writeHeartbeat(timeline, {
      number: 1,
      header: { parent, reason, restoredBy, needsRecord: true, supersedes: [], outlived: [] },
      beat: 1,
      incarnation: "1",
      peerUrls: [peerUrl],
      applied: { index: 1, fingerprint: "" },
      lastWrite: { index: 0, timeMs },
      complete: { index: 0, timeMs },
      keyId: "",
      intervalMs: 1_000,
      activity: "running",
      checkpoints: " ",
      problem: "",
    });
    if (hasSnapshot) await this.snapshot(timeline, { at, index: 1 });
    if (beside !== undefined) await this.runUntil(beside, { at });

    const all = await this.timelines();
    const mandate = { givesUp, replaces: currentTimelines(all).map(clusterOf) };
    const record = nextRecord({ own: await this.overviewOf(timeline), all, mandate, isSilent: () => true });
    if (beside === undefined && typeof record === "object") await writeRecord(this.store, record, all);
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
    await this.runUntil(timeline, { at, hasWritten: entries.some(isWrite) });
  }

  /** Writes a heartbeat. Unless it reports a graceful shutdown, the cluster crashes after its last one. */
  async runUntil(timeline: Timeline, beat: { at: number; stops?: boolean; hasWritten?: boolean }): Promise<void> {
    const { end } = await this.overviewOf(timeline);
    const last = (await newestHeartbeat(timeline))!;
    const timeMs = scriptedMs(beat.at);
    await writeHeartbeat(timeline, {
      ...last,
      number: last.number + 1,
      beat: last.beat + 1,
      notice: undefined,
      applied: { index: end.index, fingerprint: "" },
      lastWrite: beat.hasWritten ? { index: end.index, timeMs } : last.lastWrite,
      complete: { index: end.index, timeMs },
      activity: beat.stops ? "stopped" : "running",
      stoppedAtMs: beat.stops ? timeMs : undefined,
    });
  }

  /** Makes a timeline the default, as `set-default` does. */
  async choose(timeline: Timeline): Promise<void> {
    await makeDefault(this.store, timeline.path);
  }

  timelines(): Promise<TimelineOverview[]> {
    return findTimelines(this.store);
  }

  async overviewOf({ path }: Timeline): Promise<TimelineOverview> {
    return chooseTimeline(await this.timelines(), path);
  }
}
