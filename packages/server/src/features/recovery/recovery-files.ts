/**
 * The files of a recovery in a data directory:
 *
 *   member/RECOVER_QUORUM    the request, which the next start carries out or cancels, and removes before it serves
 *                            anyone
 *   member/locations.json    the `--wal-dir`, `--backup-url` and key files of the last start, for `etcdutl recover`
 *   member/DRILL             on the copy of a drill: its original's backup URL and WAL path, which it must never use
 *   recovery-tokens          the used `--once` tokens; outside `member`, so that they also cover a later member on the
 *                            volume
 */
import * as v from "valibot";
import { fieldsOf, maybe } from "../../lib/json-schema.ts";
import { memberPaths } from "../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { removeFile, writeJsonFile } from "./small-files.ts";

/** How certain it is that a recovery loses acknowledged writes, from best to worst. */
export const lossLevels = ["none", "possible", "likely"] as const;

/** One of the `lossLevels` of a recovery. */
export type Loss = (typeof lossLevels)[number];

const requestSchema = v.object({
  /**
   * The survivor's state (from `stateOf`) for which the possible data loss was reported to the operator. If undefined,
   * the next start binds the request to the state that it finds.
   */
  state: maybe(v.string()),
  /**
   * The ID of the generation that the recovery begins. A starting member uses the ID to recognize an interrupted
   * recovery.
   */
  generation: maybe(v.string()),
  /** The level of possible data loss that was reported to the operator; undefined if there was no report. */
  loss: maybe(v.picklist(lossLevels)),
  acceptsLoss: maybe(v.boolean()),
  /** Whether the data directory is a copy that becomes a separate cluster, and leaves the witness to its original. */
  isDrill: maybe(v.boolean()),
  /** Whether a server that waits carries the request out at once, instead of at its next start. */
  isImmediate: maybe(v.boolean()),
  /** Whether the recovered cluster sets a new witness in the place of the one that it fences. */
  renewsWitness: maybe(v.boolean()),
  /** The index at which the backup ended. If it has grown by the start, the cluster is still serving. */
  backupIndex: maybe(v.number()),
  /**
   * The time at which the cluster's other timelines ended. If one has grown by the start, another recovery's cluster is
   * serving.
   */
  othersEndMs: maybe(v.number()),
  /** The witness tokens of the members that were found stopped, if they were watched. */
  stoppedTokens: maybe(v.record(v.string(), v.string())),
  /** The witnesses that showed another cluster. The start must not forget those just because it cannot read them. */
  rivals: maybe(v.record(v.string(), v.string())),
});

/** An operator's request for a quorum recovery from one particular state of the member. IDs are hexadecimal. */
export type RecoveryRequest = Readonly<v.InferOutput<typeof requestSchema>>;

const locationsSchema = v.object({
  walDir: maybe(v.string()),
  backupUrl: maybe(v.string()),
  /** The paths of the backup's key files, separated by commas. */
  keyFile: maybe(v.string()),
  /** The name and peer URLs of a member with a backup, for a restore after its store has become unreadable. */
  name: maybe(v.string()),
  peerUrls: maybe(v.pipe(v.array(v.string()), v.readonly())),
});

/** The places outside the data directory that a member writes to. */
export type Locations = Readonly<v.InferOutput<typeof locationsSchema>>;

/**
 * Returns the stored recovery request, if any. For a malformed file, it returns a request that matches no survivor
 * state. For an empty file, as release 1.1 wrote it, the request matches any state.
 */
export async function readRequest(disk: Disk, dataDir: string): Promise<RecoveryRequest | undefined> {
  const text = await readTextFile(disk, memberPaths({ dataDir }).recoveryRequest);
  if (text === undefined) return undefined;

  const fields = fieldsOf(text);
  const isMalformed = text !== "" && !(text.startsWith("{") && Object.keys(fields).length > 0);
  return isMalformed ? { state: "an unreadable state" } : v.parse(requestSchema, fields);
}

/** Writes a recovery request to the data directory, atomically and durably. */
export function writeRequest(disk: Disk, dataDir: string, request: RecoveryRequest): Promise<void> {
  return writeJsonFile(disk, memberPaths({ dataDir }).recoveryRequest, request);
}

/** Removes the recovery request file durably. Returns whether the file existed. */
export function removeRequest(disk: Disk, dataDir: string): Promise<boolean> {
  return removeFile(disk, memberPaths({ dataDir }).recoveryRequest);
}

/** Runs `act`, unless the `--once` token has been used on this volume. Returns whether it has run. */
export async function onlyOnce(
  disk: Disk,
  { dataDir, once }: { dataDir: string; once: string },
  act: () => Promise<unknown>,
): Promise<boolean> {
  const path = memberPaths({ dataDir }).recoveryTokens;
  const used = (await readTextFile(disk, path)) ?? "";
  if (used.split("\n").includes(JSON.stringify(once))) return false;

  // The token is spent last, so that the command can be repeated after a crash. A refused choice spends it too, or it
  // would take effect at some later start.
  await act().finally(() => replaceTextFile(disk, { path, text: `${used}${JSON.stringify(once)}\n` }));
  return true;
}

/**
 * Returns the WAL and backup locations that the member recorded at its last start. They are unset if that start ran a
 * release that did not record them.
 */
export async function readLocations(disk: Disk, dataDir: string): Promise<Locations> {
  return v.parse(locationsSchema, fieldsOf(await readTextFile(disk, memberPaths({ dataDir }).locations)));
}

/** Records the WAL and backup locations that this start uses, unless they are unchanged. */
export async function recordLocations(disk: Disk, dataDir: string, locations: Locations): Promise<void> {
  const path = memberPaths({ dataDir }).locations;
  const text = `${JSON.stringify(locations)}\n`;
  if (text !== ((await readTextFile(disk, path)) ?? "{}\n")) await replaceTextFile(disk, { path, text });
}

/** Records durably that the data directory is a drill's copy of a member that has these locations. */
export function markDrill(disk: Disk, dataDir: string, { backupUrl = "", walDir }: Locations): Promise<void> {
  const text = walDir === undefined ? backupUrl : `${backupUrl}\n${walDir}`;
  return replaceTextFile(disk, { path: memberPaths({ dataDir }).drillMarker, text });
}

/** Returns the locations that `markDrill` has recorded, if any. */
export async function readDrillMark(disk: Disk, dataDir: string): Promise<Locations> {
  const [backupUrl, walDir] = (await readTextFile(disk, memberPaths({ dataDir }).drillMarker))?.split("\n") ?? [];
  return { backupUrl, walDir };
}
