/** Summarizes watch events and snapshots in a form that does not depend on how the server splits them into messages. */
import { createHash } from "node:crypto";
import type { Json } from "../json.ts";
import { normalizeMessage } from "./normalize.ts";
import { type Message, schema } from "./schema.ts";
import type { Header, Variables } from "./variables.ts";

type WatchResponse = { header: Header; fragment: boolean; events: { kv: { mod_revision: string } }[] };
type SnapshotResponse = { header: Header | null; remaining_bytes: string; blob: Buffer };

/**
 * Returns an object with the `events` in the responses of one watch. Its `bad` field lists the ordering guarantees that
 * the responses violate.
 */
export function summarizeEvents(messages: readonly Message[], variables: Variables): Json {
  const responses = messages as readonly WatchResponse[];
  const type = schema.lookupType("mvccpb.Event");

  const events = responses
    .flatMap((response) => response.events)
    .map((event) => normalizeMessage(event, { type, variables }));
  const violations = orderViolations(responses);
  return { events: events.length > 0 ? events : undefined, bad: violations.length > 0 ? violations : undefined };
}

function orderViolations(responses: readonly WatchResponse[]): string[] {
  const violations = new Set<string>();
  let lastRevision = 0;
  let followsFragment = false;

  for (const { header, events, fragment } of responses) {
    const revisions = events.map(({ kv }) => Number(kv.mod_revision));
    if (revisions[0] === lastRevision && !followsFragment) violations.add("one revision split over responses");

    for (const revision of revisions) {
      if (revision < lastRevision) violations.add("revision went backwards");
      lastRevision = revision;
    }

    if (Number(header.revision) < lastRevision) violations.add("header.revision below an event in the response");
    followsFragment = fragment;
  }
  return [...violations];
}

/** Returns the properties of a snapshot stream that do not depend on the storage engine. */
export function summarizeSnapshot(messages: readonly Message[]): Json {
  const responses = messages as readonly SnapshotResponse[];
  const chunks = responses.slice(0, -1);
  const last = responses.at(-1);
  const content = Buffer.concat(chunks.map(({ blob }) => blob));

  let remainingBytes = content.length;
  let countsDown = chunks.length > 0;
  for (const chunk of chunks) {
    remainingBytes -= chunk.blob.length;
    countsDown &&= Number(chunk.remaining_bytes) === remainingBytes;
  }

  return {
    messages: responses.length >= 2 ? ">=2" : responses.length,
    remaining_counts_down_to_zero: countsDown,
    biggest_chunk_at_most_32k: chunks.every(({ blob }) => blob.length <= 32 * 1024),
    last_is_sha256_of_the_rest: last?.blob.equals(createHash("sha256").update(content).digest()) ?? false,
    last_remaining: last?.remaining_bytes ?? null,
    any_header: responses.some(({ header }) => header !== null),
  };
}
