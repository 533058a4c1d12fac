/**
 * A checkpoint: the whole store at one log index. Its content is cut into parts of a few megabytes, so that neither the
 * uploader nor a reader holds more than a few of them in memory. The manifest is written last; parts without a manifest
 * are the remains of a failed upload.
 */
import { joined } from "../../../lib/bytes.ts";
import type { ObjectStore } from "../../../ports/index.ts";
import { ArchiveError } from "./archive-error.ts";
import { encodeHeader } from "./json-header.ts";
import { listObjects } from "./list-objects.ts";
import { partName, partsFolder } from "./object-names.ts";

/** A timeline's parent, from which it was restored or forked, and the last index and revision that the two share. */
export interface TimelineParent {
  readonly timeline: string;
  readonly index: number;
  readonly revision: number;
}

/**
 * The uploader's settings, with which releases before 1.4 replay the entries. Later releases use only `maxLearners`,
 * and only for the entries that such a release has uploaded.
 */
export interface ApplySettings {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly maxLearners: number;
}

/** The metadata that a checkpoint records in addition to its name and content. */
export interface CheckpointDetails {
  readonly parent: TimelineParent | undefined;
  readonly settings: ApplySettings;
  /**
   * The fingerprint of the last entry in the store. Undefined if the uploader's log lacked that entry, or it ran
   * release 1.1.
   */
  readonly fingerprint?: string | undefined;
}

/** The manifest of a complete checkpoint. */
export interface CheckpointManifest extends CheckpointDetails {
  readonly partCount: number;
  /** The size of the content before compression. */
  readonly contentBytes: number;
}

/** A checkpoint to upload, with its content in chunks of any size. */
export interface CheckpointUpload extends CheckpointDetails {
  readonly name: string;
  readonly content: AsyncIterable<Uint8Array>;
}

const partBytes = 2 * 1024 * 1024;

/** Uploads a checkpoint. If it rejects, the checkpoint is either complete or not listed. */
export async function writeCheckpoint(store: ObjectStore, upload: CheckpointUpload): Promise<void> {
  const { name, content, ...details } = upload;
  let partCount = 0;
  let contentBytes = 0;
  for await (const part of inParts(content)) {
    await store.put(partName(name, partCount++), part);
    contentBytes += part.length;
  }

  const manifest: CheckpointManifest = { ...details, partCount, contentBytes };
  // Check that all parts still exist: if another member has taken over the backup, it deletes parts that have no
  // manifest.
  await checkParts(store, name, partCount);
  await store.put(name, encodeHeader(manifest));
}

async function* inParts(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of content) {
    chunks.push(chunk);
    size += chunk.length;
    if (size < partBytes) continue;
    size = 0;
    yield joined(chunks.splice(0));
  }

  if (size > 0) yield joined(chunks);
}

/** Checks that all parts of a checkpoint exist. Throws an `ArchiveError` that names the first missing part. */
export async function checkParts(store: ObjectStore, name: string, partCount: number): Promise<void> {
  let found = 0;
  for await (const object of listObjects(store, partsFolder(name))) {
    if (object.name === partName(name, found)) found++;
  }
  if (found < partCount) throw new ArchiveError(`object ${partName(name, found)} is missing`);
}
