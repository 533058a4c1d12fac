/**
 * The files of a recovery in a data directory:
 *
 *   member/RECOVER_QUORUM    the request, which the next start carries out or cancels, and removes before it serves
 *                            anyone
 *   member/locations.json    the `--wal-dir`, `--backup-url` and key files of the last start, for `etcdutl recover`
 *   member/DRILL             on the copy of a drill: the backup URL of its original, which it must never use
 *   recovery-tokens          the used `--once` tokens; outside `member`, so that they also cover a later member on the
 *                            volume
 */
import { memberPaths } from "../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";
import type { Tokens } from "./consult-witness.ts";
import { lossLevels, type RecoveryPlan } from "./plan-recovery.ts";
import type { Rivals } from "./rivals.ts";

/** An operator's request for a quorum recovery from one particular state of the member. IDs are hexadecimal. */
export interface RecoveryRequest {
  /**
   * The survivor's state (from `stateOf`) for which the possible data loss was reported to the operator. If undefined,
   * the next start binds the request to the state that it finds.
   */
  readonly state?: string | undefined;
  /**
   * The ID of the generation that the recovery begins. A starting member uses the ID to recognize an interrupted
   * recovery.
   */
  readonly generation?: string | undefined;
  /** The level of possible data loss that was reported to the operator; undefined if there was no report. */
  readonly loss?: RecoveryPlan["loss"] | undefined;
  readonly acceptsLoss?: boolean;
  /** Whether the data directory is a copy that becomes a separate cluster, and leaves the witness to its original. */
  readonly isDrill?: boolean;
  /** Whether a server that waits carries the request out at once, instead of at its next start. */
  readonly isImmediate?: boolean;
  /** Whether the recovered cluster sets a new witness in the place of the one that it fences. */
  readonly renewsWitness?: boolean;
  /** The index at which the backup ended. If it has grown by the start, the cluster is still serving. */
  readonly backupIndex?: number | undefined;
  /**
   * The time at which the cluster's other timelines ended. If one has grown by the start, another recovery's cluster is
   * serving.
   */
  readonly othersEndMs?: number | undefined;
  /** The witness tokens of the members that were found stopped, if they were watched. */
  readonly stoppedTokens?: Tokens | undefined;
  /** The witnesses that showed another cluster. The start must not forget those just because it cannot read them. */
  readonly rivals?: Rivals | undefined;
}

/** The places outside the data directory that a member writes to. */
export interface Locations {
  readonly walDir?: string | undefined;
  readonly backupUrl?: string | undefined;
  /** The paths of the backup's key files, separated by commas. */
  readonly keyFile?: string | undefined;
}

/**
 * Returns the stored recovery request, if any. For a malformed file, it returns a request that matches no survivor
 * state. For an empty file, as release 1.1 wrote it, the request matches any state.
 */
export async function readRequest(disk: Disk, dataDir: string): Promise<RecoveryRequest | undefined> {
  const text = await readTextFile(disk, requestPath(dataDir));
  if (text === undefined) return undefined;

  const fields = text === "" ? {} : (objectIn(text) ?? { state: "an unreadable state" });
  return {
    state: textOf(fields["state"]),
    generation: textOf(fields["generation"]),
    loss: lossLevels.find((level) => level === fields["loss"]),
    acceptsLoss: fields["acceptsLoss"] === true,
    isDrill: fields["isDrill"] === true,
    isImmediate: fields["isImmediate"] === true,
    renewsWitness: fields["renewsWitness"] === true,
    backupIndex: typeof fields["backupIndex"] === "number" ? fields["backupIndex"] : undefined,
    othersEndMs: typeof fields["othersEndMs"] === "number" ? fields["othersEndMs"] : undefined,
    stoppedTokens: textsByKey(fields["stoppedTokens"]),
    rivals: textsByKey(fields["rivals"]),
  };
}

/** Writes a recovery request to the data directory, atomically and durably. */
export function writeRequest(disk: Disk, dataDir: string, request: RecoveryRequest): Promise<void> {
  return replaceTextFile(disk, { path: requestPath(dataDir), text: `${JSON.stringify(request)}\n` });
}

/** Removes the recovery request file durably. Returns whether the file existed. */
export async function removeRequest(disk: Disk, dataDir: string): Promise<boolean> {
  if ((await disk.stat(requestPath(dataDir))) === undefined) return false;

  await disk.remove(requestPath(dataDir));
  await disk.syncDirectory(memberPaths({ dataDir }).member);
  return true;
}

/** Returns whether a `--once` token was used on this volume. */
export async function isTokenUsed(disk: Disk, { dataDir, once }: { dataDir: string; once: string }): Promise<boolean> {
  const used = (await readTextFile(disk, memberPaths({ dataDir }).recoveryTokens)) ?? "";
  return used.split("\n").includes(JSON.stringify(once));
}

/** Records durably that a `--once` token was used. */
export async function spendToken(disk: Disk, { dataDir, once }: { dataDir: string; once: string }): Promise<void> {
  const path = memberPaths({ dataDir }).recoveryTokens;
  const used = (await readTextFile(disk, path)) ?? "";
  await replaceTextFile(disk, { path, text: `${used}${JSON.stringify(once)}\n` });
}

/**
 * Returns the WAL and backup locations that the member recorded at its last start. They are unset if that start ran a
 * release that did not record them.
 */
export async function readLocations(disk: Disk, dataDir: string): Promise<Locations> {
  const fields = objectIn((await readTextFile(disk, locationsPath(dataDir))) ?? "{}") ?? {};
  const keyFile = textOf(fields["keyFile"]);
  return { walDir: textOf(fields["walDir"]), backupUrl: textOf(fields["backupUrl"]), keyFile };
}

/** Records the WAL and backup locations that this start uses, unless they are unchanged. */
export async function recordLocations(disk: Disk, dataDir: string, locations: Locations): Promise<void> {
  const { walDir, backupUrl, keyFile } = locations;
  const known = await readLocations(disk, dataDir);
  if (known.walDir === walDir && known.backupUrl === backupUrl && known.keyFile === keyFile) return;

  const text = `${JSON.stringify({ walDir, backupUrl, keyFile })}\n`;
  await replaceTextFile(disk, { path: locationsPath(dataDir), text });
}

/** Records durably that the data directory is a drill's copy of a member that has this backup URL. */
export function markDrill(disk: Disk, dataDir: string, backupUrl: string): Promise<void> {
  return replaceTextFile(disk, { path: memberPaths({ dataDir }).drillMarker, text: backupUrl });
}

/** Returns the backup URL that `markDrill` has recorded, if any. */
export function readDrillMark(disk: Disk, dataDir: string): Promise<string | undefined> {
  return readTextFile(disk, memberPaths({ dataDir }).drillMarker);
}

/** Returns the fields of the JSON object in a file's text, or undefined if it is malformed. */
function objectIn(text: string): Record<string, unknown> | undefined {
  try {
    return text.startsWith("{") ? (JSON.parse(text) as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}

function textsByKey(value: unknown): Record<string, string> | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  return Object.fromEntries(Object.entries(value).filter(([, text]) => typeof text === "string"));
}

function requestPath(dataDir: string): string {
  return memberPaths({ dataDir }).recoveryRequest;
}

function locationsPath(dataDir: string): string {
  return memberPaths({ dataDir }).locations;
}
