/**
 * `member/join.json` stores the ID that a new member has chosen and, later, its cluster. Each is durable before any peer learns of
 * it, so that an interrupted join or bootstrap can resume.
 *
 * Invariant: an ID is used with at most one WAL, because a member that lost its WAL has forgotten its votes and acknowledged
 * entries.
 */
import { type MemberOptions, memberPaths } from "../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { decodeParticipant, decodePlacement, fieldsOf, type Participant, type Placement } from "./protocol.ts";

/** The stored progress of a member's first start: its chosen identity and, once decided, the cluster that it bootstraps or joins. */
export interface JoinIntent {
  readonly self: Participant;
  readonly placement?: Placement | undefined;
  /** Whether this ID has been used with a WAL. It is set just before the member first uses its WAL. */
  readonly hasWal?: boolean;
}

/**
 * Returns the stored join intent, or undefined if there is none or it is malformed. The caller then picks a new member ID, which
 * is always safe.
 */
export async function readIntent(disk: Disk, options: MemberOptions): Promise<JoinIntent | undefined> {
  const fields = fieldsOf((await readTextFile(disk, pathOf(options))) ?? "");
  const self = decodeParticipant(fields["self"]);
  return self && { self, placement: decodePlacement(fields["placement"]), hasWal: fields["hasWal"] === true };
}

/** Stores the intent atomically and durably. The member's directory must exist. */
export async function writeIntent(disk: Disk, options: MemberOptions, intent: JoinIntent): Promise<void> {
  await replaceTextFile(disk, { path: pathOf(options), text: `${JSON.stringify(intent)}\n` });
  await disk.syncDirectory(options.dataDir);
}

function pathOf(options: MemberOptions): string {
  return memberPaths(options).joinIntent;
}
