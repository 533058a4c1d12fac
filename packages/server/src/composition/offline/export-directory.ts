/** Exports a local data directory: for migration back to the Go etcd, or as a snapshot. */

import type { CopyWay, OptionalKind } from "@etcd-ts/proto";
import { BcryptPasswords, openSha256 } from "../../adapters/index.ts";
import { extensions, heldKinds } from "../../features/index.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import { atOnce } from "../../lib/slices.ts";
import {
  type ExportedStore,
  type ExportOptions,
  exportSnapshot,
  exportStore,
  isJournalDirectory,
  memberPaths,
} from "../../member/index.ts";
import { Membership } from "../../state/membership/index.ts";
import type { QuotaRules } from "../../state/quota/index.ts";
import { readQuotaRules } from "../../state/quota/index.ts";
import { firstReleaseWithoutTree, surveyV2 } from "../../state/v2/index.ts";
import { whileStopped } from "./data-directory.ts";
import { offlinePorts } from "./offline-ports.ts";

/**
 * The bcrypt cost for hashing the passwords that a member of etcd 3.4 wrote to the WAL in plain text. It is the default
 * of `--bcrypt-cost`.
 */
const bcryptCost = 10;

/** The directory to export. If `snapshotPath` is set, a snapshot is saved there and the directory is not converted. */
export interface DirectoryExport extends ExportOptions {
  readonly snapshotPath?: string | undefined;
  /** Whether the snapshot holds the store alone, without the writes that are only in the WAL. */
  readonly skipsWal?: boolean;
}

/** The file that an export wrote, and what is needed to report the state that it left out. */
export interface ExportedDirectory extends ExportedStore {
  readonly way: CopyWay;
  readonly held: readonly OptionalKind[];
  readonly dropped: QuotaRules;
  /** The number of entries that came from the WAL. Set only for a snapshot. */
  readonly walEntryCount?: number;
}

/**
 * Converts the data directory of a stopped member for the Go etcd release that matches the cluster version
 * (`exportStore`), or saves a snapshot of it (`exportSnapshot`). A journal server's directory always gives a snapshot,
 * by default `member/snap/db`. Rejects if the member is still running after `timeoutMs`; 0 waits forever.
 */
export function exportDirectory(options: DirectoryExport, timeoutMs: number): Promise<ExportedDirectory> {
  const ports = { ...offlinePorts(), extensions };
  const { disk, openBackend } = ports;

  return whileStopped(ports, { ...options, timeoutMs }, async () => {
    const { store, snapshots } = memberPaths(options);
    const backend = openBackend(store);
    try {
      const membership = new Membership({ backend });
      const held = heldKinds({ backend, membership, v2: atOnce(surveyV2(backend)) });

      if (options.snapshotPath === undefined) {
        if (!(await isJournalDirectory(disk, options))) {
          const exported = await exportStore(ports, { options, backend });
          const keepsV2 = compareMinor(exported.clusterVersion ?? "3.4.0", firstReleaseWithoutTree) < 0;
          return { ...exported, way: keepsV2 ? "goExportWithV2" : "goExport", held, dropped: readQuotaRules(backend) };
        }
        await disk.mkdir(snapshots);
      }

      const { snapshotPath: path = `${snapshots}/db`, skipsWal = false } = options;
      const passwords = new BcryptPasswords({ cost: bcryptCost });
      const walEntryCount = await exportSnapshot(
        { ...ports, passwords, openDigest: openSha256 },
        { options: { ...options, path, skipsWal }, backend },
      );
      const dropped = { quotas: [], rateLimits: [] };
      return { path, clusterVersion: undefined, warnings: [], way: "snapshot", held, dropped, walEntryCount };
    } finally {
      await backend.close();
    }
  });
}
