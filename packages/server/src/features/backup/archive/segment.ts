/**
 * A segment: consecutive committed entries, with the times at which they were applied. Integers are big-endian.
 *
 *   | 4 bytes header length | JSON header | for each entry: 1 byte type, 8 bytes term, 4 bytes length, data |
 */

import { type Entry, EntryType } from "@etcd-ts/raft";
import { assert, required } from "../../../lib/assert.ts";
import { tryReadLogRequest } from "../../../state/apply/index.ts";
import { ArchiveError } from "./archive-error.ts";
import { decodeHeader, encodeHeader } from "./json-header.ts";
import type { SegmentInfo } from "./object-names.ts";

/** Records when the entries after the previous stamp, up to and including `index`, were applied. */
export interface Stamp {
  readonly index: number;
  readonly timeMs: number;
  /** The store's revision after entry `index`; 0 if it is unknown because the entry was replayed after a restart. */
  readonly revision: number;
  /** Whether the member was catching up, so that the entries were committed at an unknown time before `timeMs`. */
  readonly isLate: boolean;
}

/** Links a segment to the one that it continues. */
export interface SegmentLink {
  readonly name: string;
  /** The fingerprint of the previous segment's last entry (see `fingerprintOf`); empty if it is unknown. */
  readonly fingerprint: string;
}

/** The decoded content of a segment. It has at least one entry, and the last stamp is that of the last entry. */
export interface Segment {
  /** The link to the preceding segment. Undefined for the first segment of a timeline, and after a gap. */
  readonly previous: SegmentLink | undefined;
  readonly entries: readonly Entry[];
  readonly stamps: readonly Stamp[];
}

interface SegmentHeader {
  readonly firstIndex: number;
  readonly previous: SegmentLink | undefined;
  readonly stamps: readonly (readonly [index: number, timeMs: number, revision: number, isLate: 0 | 1])[];
}

const lengthBytes = 4;
/** The size in bytes of the type, term and length that precede the data of an encoded entry. */
export const entryHeaderBytes = 13;

/**
 * Identifies an entry by its term and request ID, to tell diverged histories apart. A hash of the data would not do:
 * members of different releases hold different encodings of the same entry (`state/apply/entry-forms.ts`).
 */
export function fingerprintOf(entry: Entry): string {
  const request = requestIn(entry);
  return request === undefined ? `${entry.term}` : `${entry.term}:${request.id.toString(16)}`;
}

/** Returns the request in an entry; undefined if it has none, or that cannot be decoded. */
export function requestIn({ type, data }: Entry) {
  return type === EntryType.normal && data.length > 0 ? tryReadLogRequest(data) : undefined;
}

/** Returns the index of a segment's first entry. */
export function firstIndexOf({ entries }: Segment): number {
  return required(entries[0], "a segment has entries").index;
}

/** Returns the fingerprint of the entry at `index`, if the segment holds that entry or links to it. */
export function fingerprintAt(segment: Segment, index: number): string | undefined {
  const { previous, entries } = segment;
  const at = index - firstIndexOf(segment);
  if (at === -1) return previous?.fingerprint || undefined;

  const entry = entries[at];
  return entry && fingerprintOf(entry);
}

/** Encodes a segment into a new array. */
export function encodeSegment(segment: Segment): Uint8Array {
  const { previous, entries, stamps } = segment;
  assert(stamps.at(-1)?.index === entries.at(-1)?.index, "a segment's last stamp is that of its last entry");

  const header = encodeHeader({
    firstIndex: firstIndexOf(segment),
    previous,
    stamps: stamps.map(({ index, timeMs, revision, isLate }) => [index, timeMs, revision, isLate ? 1 : 0]),
  } satisfies SegmentHeader);
  let at = lengthBytes + header.length;
  const bytes = new Uint8Array(entries.reduce((size, { data }) => size + entryHeaderBytes + data.length, at));
  const view = new DataView(bytes.buffer);
  view.setUint32(0, header.length);
  bytes.set(header, lengthBytes);

  const buffer = { bytes, view };
  for (const entry of entries) at = writeEntry(buffer, at, entry);
  return bytes;
}

/** A byte array, and a `DataView` of the same bytes. */
export interface EntryBuffer {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** Encodes an entry, without its index, at an offset of a buffer that has room for it. Returns the offset after it. */
export function writeEntry({ bytes, view }: EntryBuffer, at: number, { type, term, data }: Entry): number {
  bytes[at] = type;
  view.setUint32(at + 1, Math.floor(term / 2 ** 32));
  view.setUint32(at + 5, term >>> 0);
  view.setUint32(at + 9, data.length);
  bytes.set(data, at + entryHeaderBytes);
  return at + entryHeaderBytes + data.length;
}

/** Decodes consecutive entries, which are views of `bytes`. Returns undefined if the last one is incomplete. */
export function readEntries(bytes: Uint8Array, firstIndex: number): Entry[] | undefined {
  const { buffer, byteOffset } = bytes;
  const view = new DataView(buffer, byteOffset, bytes.length);
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length; ) {
    const start = at + entryHeaderBytes;
    if (start > bytes.length) return undefined;
    const term = view.getUint32(at + 1) * 2 ** 32 + view.getUint32(at + 5);
    const length = view.getUint32(at + 9);
    if (start + length > bytes.length) return undefined;
    const data = new Uint8Array(buffer, byteOffset + start, length);
    entries.push({ term, index: firstIndex + entries.length, type: bytes[at] as Entry["type"], data });
    at = start + length;
  }

  return entries;
}

/**
 * Decodes a segment. The entries are views of `bytes`. Throws `ArchiveError` unless its index range matches its name.
 */
export function decodeSegment({ name, firstIndex, index }: SegmentInfo, bytes: Uint8Array): Segment {
  const damaged = () =>
    new ArchiveError(`object ${name} is damaged: it does not hold entries ${firstIndex} to ${index}`);
  if (bytes.length < lengthBytes) throw damaged();

  const headerEnd = lengthBytes + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
  const header = decodeHeader(name, bytes.subarray(lengthBytes, headerEnd)) as SegmentHeader;
  const entries = readEntries(bytes.subarray(headerEnd), firstIndex);
  if (header.firstIndex !== firstIndex || entries?.at(-1)?.index !== index) throw damaged();

  const stamps = header.stamps.map(([last, timeMs, revision, late]) => ({
    index: last,
    timeMs,
    revision,
    isLate: late === 1,
  }));
  return { previous: header.previous, entries, stamps };
}
