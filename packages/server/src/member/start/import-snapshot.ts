/**
 * Starts from a WAL and a snapshot file without a backend, such as the output of `etcdctl backup`. The snapshot's data
 * is the v2 tree, which also contains the members and the cluster version; the log continues from there. The import is
 * a single backend commit, so an interrupted one starts over.
 *
 * A database that matches the log has already been imported (`import-database.ts`). A database that does not match and
 * has v3 data is an error, because that data would be lost silently.
 */

import { BoltCorruptionError, BoltFile } from "@etcd-ts/bbolt";
import { decodeText } from "@etcd-ts/proto";
import { type Backend, type DiskFile, StoreCorruptionError } from "../../ports/index.ts";
import { Membership } from "../../state/membership/index.ts";
import { readAppliedIndex, writeApplied } from "../../state/mvcc/index.ts";
import { V2Store } from "../../state/v2/index.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { writeConfState } from "../requests/conf-state-record.ts";
import { takeMembers, versionPath } from "./members-in-tree.ts";
import type { MemberStorage } from "./open-storage.ts";

/** The opened data directory to import from. */
export interface Import {
  readonly ports: Pick<MemberPorts, "disk" | "clock" | "log" | "metrics">;
  readonly options: Pick<MemberOptions, "dataDir" | "walDir">;
  readonly storage: MemberStorage;
  readonly backend: Backend;
}

/**
 * Fills an empty backend from the snapshot file, if it contains a v2 tree, and returns whether it did. After an import
 * the backend is closed, and the caller must reopen it.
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
  takeMembers(v2, new Membership({ backend }));
  writeConfState(backend, snapshot.metadata.confState);
  writeApplied(backend, snapshot.metadata);
  await backend.commit();
  ports.log.info("restored the v2 store from a snapshot file", { "snapshot-index": snapshot.metadata.index });
  await backend.close();
  return true;
}

/**
 * Throws if the import could lose v3 data. An etcd-ts data directory that lost its backend resembles a v2 backup. It is
 * recognized by having no bbolt file and a cluster version of 3.0 or later.
 */
async function checkNoV3(v2: V2Store, { ports, options }: Pick<Import, "ports" | "options">): Promise<void> {
  const paths = memberPaths(options);
  const path = `${paths.snapshots}/db`;
  const { disk } = ports;
  if ((await disk.stat(path)) === undefined) {
    if (v2.peek(versionPath)?.value?.startsWith("2.") === true) return;
    throw new StoreCorruptionError(paths.store, "the backend is missing, and the snapshot file has the v2 keys only");
  }

  const file = await disk.open(path, "read");
  try {
    if (!(await holdsV3State(file))) return;
    throw new Error(`${path} contains v3 data that is older than the WAL: the entries in between are missing`);
  } finally {
    await file.close();
  }
}

/** Buckets that every database has, without user data: the applied index, the membership and the auth revision. */
const harmless: ReadonlySet<string> = new Set(["meta", "auth", "cluster", "members", "members_removed"]);

/**
 * Returns whether a bbolt file contains keys, leases, users, roles or alarms. A corrupt file is assumed to contain
 * some.
 */
async function holdsV3State(file: DiskFile): Promise<boolean> {
  try {
    const { root } = await BoltFile.open(file);
    for await (const buckets of root.slices()) {
      for (const bucket of buckets) {
        if (harmless.has(decodeText(bucket.key))) continue;
        for await (const entries of root.open(bucket).slices()) if (entries.length > 0) return true;
      }
    }
    return false;
  } catch (error) {
    if (error instanceof BoltCorruptionError) return true;
    throw error;
  }
}
