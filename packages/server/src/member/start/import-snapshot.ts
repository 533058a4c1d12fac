/**
 * Starts from a log and a snapshot file that another server left, without a live store: what `etcdctl backup` makes of a data
 * directory. The file's data is the v2 tree, in which the members and the version of the cluster stand too; the log goes on
 * from there. Everything is committed at once, so a start that is cut off begins anew.
 *
 * A database beside it that fits the log was imported before (`import-database.ts`). One that does not, and holds anything of version 3, is
 * refused: it would be gone without a word.
 */
import { Membership } from "../../membership/index.ts";
import { readAppliedIndex, writeApplied } from "../../mvcc/index.ts";
import { type Backend, StoreCorruptionError } from "../../ports/index.ts";
import { V2Store } from "../../v2/index.ts";
import { type MemberOptions, type MemberPorts, memberPaths } from "../member-options.ts";
import { writeConfState } from "../requests/conf-state-record.ts";
import { takeMembers, versionPath } from "./members-in-tree.ts";
import type { MemberStorage } from "./open-storage.ts";
import { holdsV3State } from "./v3-database.ts";

/** A directory as it was opened. */
export interface Import {
  readonly ports: Pick<MemberPorts, "disk" | "clock" | "log" | "metrics">;
  readonly options: Pick<MemberOptions, "dataDir" | "walDir" | "maxLearners">;
  readonly storage: Pick<MemberStorage, "snapshot" | "snapshots">;
  readonly backend: Backend;
}

/**
 * Fills an empty live store from the snapshot file, if there is one with a tree; tells whether it did. The backend is of no use
 * then: whoever goes on opens it again.
 */
export async function importSnapshot({ ports, options, storage, backend }: Import): Promise<boolean> {
  const { snapshot, snapshots } = storage;
  if (snapshot === undefined || readAppliedIndex(backend) > 0) return false;
  const data = await snapshots.readData(snapshot);
  if (data.length === 0) return false;
  const v2 = V2Store.open({ backend });
  v2.restoreSnapshot(data);
  await checkNoV3(v2, { ports, options });
  v2.stage();
  takeMembers(v2, new Membership({ backend, maxLearners: Number.POSITIVE_INFINITY }));
  writeConfState(backend, snapshot.metadata.confState);
  writeApplied(backend, snapshot.metadata);
  await backend.commit();
  ports.log.info("restored the v2 store from a snapshot file", { "snapshot-index": snapshot.metadata.index });
  await backend.close();
  return true;
}

/** A directory of our own whose live store was lost looks alike, but has no bbolt file and is not of a release before 3.0. */
async function checkNoV3(v2: V2Store, { ports, options }: Pick<Import, "ports" | "options">): Promise<void> {
  const paths = memberPaths(options);
  const path = `${paths.snapshots}/db`;
  const { disk } = ports;
  if ((await disk.stat(path)) === undefined) {
    if (v2.peek(versionPath)?.value?.startsWith("2.") === true) return;
    throw new StoreCorruptionError(
      paths.store,
      "the live store is missing, and the snapshot file has the v2 keys only",
    );
  }
  const file = await disk.open(path, "read");
  try {
    if (!(await holdsV3State(file))) return;
    throw new Error(`${path} contains v3 data that is older than the WAL: the entries in between are missing`);
  } finally {
    await file.close();
  }
}
