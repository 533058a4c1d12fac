/** Decides what a snapshot file holds, for every command that writes or restores one. */
import type { BoltFile } from "@etcd-ts/bbolt";
import { type BackendView, type PairSlice, SlicedPairs } from "../../ports/index.ts";
import { surveyV2, visitClientRecords } from "../../state/v2/index.ts";
import {
  type DatabaseContent,
  readDatabase,
  readV2Summary,
  storageVersionOf,
  v2SlicesIn,
} from "../../storage/bolt/index.ts";

/** The store to save as a snapshot file. */
export interface SnapshotFileSource {
  readonly view: BackendView;
  readonly clusterVersion: string | undefined;
  readonly extensionPrefixes: readonly string[];
  /** Whether the file is for a client that has not logged in. It gets no data that v2 authentication protects. */
  readonly isAnonymous?: boolean;
}

/** Returns the content of a snapshot file, for `writeDatabase`. Yields regularly, so that the caller can pause. */
export function* snapshotFileContent(source: SnapshotFileSource): Generator<undefined, DatabaseContent> {
  const { view, clusterVersion, extensionPrefixes, isAnonymous = false } = source;
  const content = { view, storageVersion: storageVersionOf(clusterVersion), extensionPrefixes };

  const { hasKeys, hasAuth, isAuthEnabled } = yield* surveyV2(view);
  if (!hasKeys && !hasAuth) return content;

  const state = isAuthEnabled && isAnonymous ? "withheld" : "included";
  return {
    ...content,
    v2: { summary: { hasKeys, hasAuth, state }, records: (visit) => visitClientRecords(view, visit) },
  };
}

/** Reads a snapshot file as the content of a new cluster's store, for `restoreMember`. Throws like `readDatabase`. */
export function readSnapshotFile(
  file: BoltFile,
  {
    extensionPrefixes,
    dropsV2,
  }: { readonly extensionPrefixes: readonly string[]; readonly dropsV2?: boolean | undefined },
): SlicedPairs {
  async function* slices(): AsyncGenerator<PairSlice> {
    yield* readDatabase(file, extensionPrefixes).slices;
    if (dropsV2 !== true && (await readV2Summary(file))?.state === "included") yield* v2SlicesIn(file);
  }

  return new SlicedPairs(slices());
}
