/**
 * The fences that a data directory remembers, one per line:
 *
 *   member/witness-fence              the last one that it has tried to write, and its own one that this was to replace
 *   member/witness-fence-overruled    the last one that an operator has overruled on it
 */
import { type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";

/** The folder `member` of a data directory. */
export interface MemberFolder {
  readonly disk: Disk;
  readonly memberDir: string;
}

/** Returns the text that identifies a fence, given the payload of the witness record. */
export function fenceText(payload: Uint8Array): string {
  return payload.join(" ");
}

/** Returns the texts of the fences that this data directory may have written. */
export function readOwnFences({ disk, memberDir }: MemberFolder): Promise<string[]> {
  return readLines(disk, `${memberDir}/witness-fence`);
}

/** Durably replaces the list of this data directory's own fences. */
export function writeOwnFences({ disk, memberDir }: MemberFolder, texts: readonly string[]): Promise<void> {
  return replaceTextFile(disk, { path: `${memberDir}/witness-fence`, text: `${texts.join("\n")}\n` });
}

/** Records durably that an operator has chosen this member's history in spite of the fence `text`. */
export function overruleFence({ disk, memberDir }: MemberFolder, text: string): Promise<void> {
  return replaceTextFile(disk, { path: `${memberDir}/witness-fence-overruled`, text: `${text}\n` });
}

/**
 * Returns the texts of the fences that do not stop this member: an overruled one, and its own. After its own, the member has either
 * dropped the witness, or canceled the recovery.
 */
export async function readVoidFences(folder: MemberFolder): Promise<string[]> {
  const overruled = await readLines(folder.disk, `${folder.memberDir}/witness-fence-overruled`);
  return [...overruled, ...(await readOwnFences(folder))];
}

async function readLines(disk: Disk, path: string): Promise<string[]> {
  return ((await readTextFile(disk, path)) ?? "").split("\n").filter((line) => line !== "");
}
