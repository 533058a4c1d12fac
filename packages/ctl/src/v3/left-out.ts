/** Warns of the state that a copy leaves out. The copy table in `@etcd-ts/proto` decides which state that is. */
import type { BoltFile } from "@etcd-ts/bbolt";
import { type RawClient, services } from "@etcd-ts/client";
import { type CopyWay, describeLeftOut, type OptionalKind, optionalKinds, stateNames } from "@etcd-ts/proto";
import { readV2Summary, type V2Summary } from "@etcd-ts/server";
import type { Shell } from "../ports/index.ts";
import type { Source } from "./sources/source.ts";

/** Returns the optional kinds of state in a cluster; undefined if the server cannot or will not report them. */
export function fetchHeldKinds(client: RawClient, timeoutMs: number): Promise<string[] | undefined> {
  return client.call(services.Inspect.Contents, {}, { timeoutMs }).then(
    ({ kinds }) => kinds,
    () => undefined,
  );
}

/** A copy, and the kinds of state in its source if they are known. */
interface Copy {
  /** The subject of the warning, such as "the export". */
  readonly name: string;
  readonly way: CopyWay;
  readonly held: readonly string[] | undefined;
  /** A kind that the command reports by itself, key by key. */
  readonly except?: OptionalKind;
}

/** Names on stderr the state that a copy leaves out, or may leave out if the source's state is unknown. */
export function warnOfLeftOut(shell: Shell, { name, way, held, except }: Copy): void {
  const kinds = (held ?? optionalKinds).filter((kind) => kind !== except);
  const names = describeLeftOut(way, kinds);
  if (names === "") return;

  if (held === undefined) shell.err(`Note: ${name} leaves out any of these that the source has: ${names}\n`);
  else shell.err(`Warning: ${name} leaves out: ${names}\n`);
}

/** Calls `warnOfLeftOut` for a copy of all keys of a source. A text file holds nothing but keys. */
export async function warnOfKeysOnly(shell: Shell, source: Source, copy: Omit<Copy, "held">): Promise<void> {
  if (source.file === undefined) warnOfLeftOut(shell, { ...copy, held: await source.heldKinds?.() });
}

const v2Reasons = {
  withheld:
    "They need a login, but only v2 authentication was enabled. Enable v3 authentication too, or save them with " +
    '"ETCDCTL_API=2 etcdctl backup"',
  outdated: "Go etcd or its tools have modified the database since etcd-ts saved it, and do not update them",
};

/**
 * Returns the names of the v2 data that a snapshot file can restore. If it lacks that of its source, warns, or with
 * `isNeeded` rejects.
 */
export async function checkV2Data(
  shell: Shell,
  file: BoltFile,
  { isNeeded = false } = {},
): Promise<string | undefined> {
  const summary = await readV2Summary(file);
  if (summary === undefined) return undefined;
  if (summary.state === "included") return namesOf(summary);

  const omission = `the snapshot leaves out: ${namesOf(summary)}. ${v2Reasons[summary.state]}`;
  if (isNeeded && summary.state === "withheld") throw new Error(`${omission}. To save the rest, pass --drop-v2`);
  shell.err(`Warning: ${omission}\n`);
  return undefined;
}

function namesOf({ hasKeys, hasAuth }: V2Summary): string {
  return [hasKeys && stateNames.v2Keys, hasAuth && stateNames.v2Auth].filter(Boolean).join(", ");
}
