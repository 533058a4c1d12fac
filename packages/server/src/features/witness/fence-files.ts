/**
 * The files in which a data directory remembers fences, one per line:
 *
 *   member/witness-fence              the last one that it has tried to write, and its own one that this was to replace
 *   member/witness-fence-seen         the ID of a witness, and the last fence that the member has read there
 *   member/witness-fence-overruled    the last ones that an operator has overruled on it, oldest first
 *   member/witness-takeover           the ID of a witness and an overruled fence, until the cluster has recorded that
 *                                     decision
 */

import { decodeWitnessRecord, isFenced } from "@etcd-ts/raft";
import { equalBytes } from "../../lib/bytes.ts";
import { pathsInMember } from "../../member/index.ts";
import { type Disk, DiskError, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { formatId, parseId } from "../../state/membership/index.ts";

/**
 * Maximum number of overruled fences that are remembered. A member can be stopped by one fence for each of its old
 * witnesses.
 */
const overruledMax = 16;

/** The folder `member` of a data directory. */
export interface MemberFolder {
  readonly disk: Disk;
  readonly memberDir: string;
}

/** A fence of one witness. */
export interface FenceAddress {
  /** The ID of the witness. */
  readonly id: bigint;
  /** The fence as `fenceText` returns it. */
  readonly fence: string;
}

/** Returns the text that identifies a fence, given the payload of the witness record. */
export function fenceText(payload: Uint8Array): string {
  return payload.join(" ");
}

/** Returns the texts of the fences that this data directory may have written. */
export function readOwnFences({ disk, memberDir }: MemberFolder): Promise<string[]> {
  return readLines(disk, pathsInMember(memberDir).ownFences);
}

/** Durably replaces the list of this data directory's own fences. */
export function writeOwnFences({ disk, memberDir }: MemberFolder, texts: readonly string[]): Promise<void> {
  return replaceTextFile(disk, { path: pathsInMember(memberDir).ownFences, text: `${texts.join("\n")}\n` });
}

/** Records durably that an operator has chosen this member's history in spite of a fence. */
export async function overruleFence(
  folder: MemberFolder,
  { witnessId, fence }: { readonly witnessId: string | undefined; readonly fence: string },
): Promise<void> {
  if (witnessId !== undefined) await appendLine(folder.disk, takeoverPath(folder), `${witnessId} ${fence}`);
  await appendLine(folder.disk, pathsInMember(folder.memberDir).overruledFences, fence);
}

/** Returns the overruled fences whose takeover the cluster may not have recorded yet. */
export async function readTakeovers(folder: MemberFolder): Promise<FenceAddress[]> {
  return (await readLines(folder.disk, takeoverPath(folder))).flatMap((line) => {
    const [idText = "", ...numbers] = line.split(" ");
    const id = parseId(idText);
    return id === undefined ? [] : { id, fence: numbers.join(" ") };
  });
}

/** Forgets the takeovers of `readTakeovers`. A power cut may undo that. */
export function removeTakeovers(folder: MemberFolder): Promise<void> {
  return folder.disk.remove(takeoverPath(folder));
}

/** Returns the texts of the fences that an operator has overruled, oldest first. */
export function readOverruledFences({ disk, memberDir }: MemberFolder): Promise<string[]> {
  return readLines(disk, pathsInMember(memberDir).overruledFences);
}

/** Returns the IDs of the members whose recoveries wrote the fences that an operator has overruled. */
export async function readOverruledSurvivors(folder: MemberFolder): Promise<bigint[]> {
  return (await readOverruledFences(folder)).flatMap((text) => decodeWitnessRecord(payloadOf(text))?.writer ?? []);
}

/**
 * Returns the texts of the fences that do not stop a data directory: its own, and those that an operator has overruled.
 */
export async function readVoidFences(folder: MemberFolder): Promise<string[]> {
  return [...(await readOverruledFences(folder)), ...(await readOwnFences(folder))];
}

/** The fence of one witness, as far as a member knows it. The member keeps that knowledge when it restarts. */
export class FenceMemory {
  readonly #folder: MemberFolder;
  readonly #path: string;
  readonly #witnessId: string;
  #payload: Uint8Array | undefined;
  #ownTexts: readonly string[] = [];
  #overruledTexts: readonly string[] = [];

  private constructor(folder: MemberFolder, witnessId: bigint) {
    this.#folder = folder;
    this.#path = pathsInMember(folder.memberDir).seenFence;
    this.#witnessId = formatId(witnessId);
  }

  /** Reads what a data directory remembers about a witness. */
  static async load(folder: MemberFolder, witnessId: bigint): Promise<FenceMemory> {
    const memory = new FenceMemory(folder, witnessId);
    memory.#overruledTexts = await readOverruledFences(folder);
    memory.#ownTexts = await readOwnFences(folder);

    const [id, text = ""] = await readLines(folder.disk, memory.#path);
    if (id === memory.#witnessId && isFence(payloadOf(text))) memory.#payload = payloadOf(text);
    return memory;
  }

  /**
   * The last fence that the member has read. It is void if an operator has overruled it, or if it is the member's own:
   * the member has then either dropped the witness, or canceled the recovery.
   */
  get fence(): { readonly payload: Uint8Array; readonly isVoid: boolean; readonly isOverruled: boolean } | undefined {
    const payload = this.#payload;
    if (payload === undefined) return undefined;

    const text = fenceText(payload);
    const isOverruled = this.#overruledTexts.includes(text);
    return { payload, isVoid: isOverruled || this.#ownTexts.includes(text), isOverruled };
  }

  /**
   * Remembers the payload of the witness record if it is a fence. If the disk fails, it is remembered only until the
   * next restart.
   */
  async note(payload: Uint8Array): Promise<void> {
    if (!isFence(payload) || (this.#payload !== undefined && equalBytes(this.#payload, payload))) return;
    this.#payload = payload;

    const text = `${this.#witnessId}\n${fenceText(payload)}\n`;
    await replaceTextFile(this.#folder.disk, { path: this.#path, text }).catch((error: Error) => {
      if (!(error instanceof DiskError)) throw error;
    });
  }
}

function takeoverPath({ memberDir }: MemberFolder): string {
  return pathsInMember(memberDir).witnessTakeovers;
}

function isFence(payload: Uint8Array): boolean {
  const record = decodeWitnessRecord(payload);
  return record !== undefined && isFenced(record);
}

function payloadOf(text: string): Uint8Array {
  return Uint8Array.from(text.split(" "), Number);
}

/** Durably adds a line to a file, and keeps the last `overruledMax`. */
async function appendLine(disk: Disk, path: string, line: string): Promise<void> {
  const lines = [...(await readLines(disk, path)), line].slice(-overruledMax);
  await replaceTextFile(disk, { path, text: `${lines.join("\n")}\n` });
}

async function readLines(disk: Disk, path: string): Promise<string[]> {
  return ((await readTextFile(disk, path)) ?? "").split("\n").filter((line) => line !== "");
}
