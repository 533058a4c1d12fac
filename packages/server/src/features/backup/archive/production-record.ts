/** Reads and writes the production records of an archive (ADR 0042). */
import * as v from "valibot";
import type { ObjectStore } from "../../../ports/index.ts";
import { ignoreDamage } from "./archive-error.ts";
import { isHeartbeatName, sendNotice } from "./heartbeat.ts";
import { decodeHeader, encodeHeader } from "./json-header.ts";
import { listObjects } from "./list-objects.ts";
import { currentTimelines, type Line, type ProductionRecord } from "./production.ts";
import { Timeline } from "./timeline.ts";

const folder = "production/";
const numberMax = 10 ** 10 - 1;
const namePattern = /^production\/(\d{10})-([0-9a-f]{1,16})-(\d{8}T\d{6}Z-[0-9a-f]{8})\.record$/;

const contentSchema = v.object({
  peerUrls: v.fallback(v.array(v.string()), []),
  revision: v.fallback(v.number(), 0),
  settled: v.fallback(v.record(v.string(), v.number()), {}),
  open: v.fallback(v.array(v.string()), []),
});

/** The records of an archive. */
export interface ProductionRecords {
  /** The timeline of each record, newest first. */
  readonly named: readonly string[];
  /** The records with the highest number. */
  readonly newest: readonly ProductionRecord[];
}

/** Returns whether an object is a record or a heartbeat. Those are never encrypted, and tools write them too. */
export function isPlainName(name: string): boolean {
  return namePattern.test(name) || isHeartbeatName(name);
}

/** Lists the records, newest first, without their content. */
export async function listRecords(store: ObjectStore): Promise<{ name: string; number: number; timeline: string }[]> {
  const found = [];
  for await (const { name } of listObjects(store, folder)) {
    const [, digits, cluster, id] = namePattern.exec(name) ?? [];
    if (digits !== undefined) found.push({ name, number: numberMax - Number(digits), timeline: `${cluster}/${id}` });
  }
  return found;
}

/** Reads the records. A damaged one still names its timeline, and settles nothing. */
export async function readRecords(store: ObjectStore): Promise<ProductionRecords> {
  const listed = await listRecords(store);

  const newest: ProductionRecord[] = [];
  for (const { name, number, timeline } of listed.filter((one) => one.number === listed[0]?.number)) {
    const content = await store
      .get(name)
      .then((bytes) => decodeHeader(name, bytes))
      .catch(ignoreDamage);
    newest.push({ ...v.parse(contentSchema, content ?? {}), number, timeline, origin: "renewal" });
  }
  return { named: listed.map(({ timeline }) => timeline), newest };
}

/** Writes a record, and notifies the readers of the timelines that it replaces among `all`. */
export async function writeRecord(store: ObjectStore, record: ProductionRecord, all: readonly Line[]): Promise<void> {
  const digits = String(numberMax - record.number).padStart(10, "0");
  await store.put(`${folder}${digits}-${record.timeline.replace("/", "-")}.record`, encodeHeader(record));

  const replaced = currentTimelines(all).filter(({ path }) => path !== record.timeline);
  for (const { path } of replaced) await sendNotice(new Timeline(store, path));
}
