/**
 * Checks whether an etcd 3 bbolt file contains data that would be lost by ignoring it (keys, leases, users, roles, alarms). A
 * corrupt file is assumed to contain such data.
 */
import { BoltCorruptionError, BoltFile } from "@etcd-ts/bbolt";
import type { DiskFile } from "../../ports/index.ts";

/** Buckets that every database has, without user data: the applied index, the membership and the auth revision. */
const harmless: ReadonlySet<string> = new Set(["meta", "auth", "cluster", "members", "members_removed"]);

/** Returns whether the file contains v3 data. */
export async function holdsV3State(file: DiskFile): Promise<boolean> {
  try {
    const { root } = await BoltFile.open(file);
    for await (const buckets of root.slices()) {
      for (const bucket of buckets) {
        if (harmless.has(new TextDecoder().decode(bucket.key))) continue;
        for await (const entries of root.open(bucket).slices()) if (entries.length > 0) return true;
      }
    }
    return false;
  } catch (error) {
    if (error instanceof BoltCorruptionError) return true;
    throw error;
  }
}
