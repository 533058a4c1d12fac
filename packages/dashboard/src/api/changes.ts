/** Streams key changes from the member. */
import type { ChangeReport, ChangesReport } from "@etcd-ts/server";
import type { ByteString } from "../lib/byte-string.ts";
import type { Connection } from "./connection.ts";

/** One change of one key, with the beginning of its value. */
export type Change = Omit<ChangeReport, "key" | "value"> & {
  readonly key: ByteString;
  readonly value: ByteString | undefined;
};

/**
 * A batch of changes, in the order in which they were made. The first batch is empty and signals that the stream is
 * open.
 */
export interface Changes {
  /** The revision after which to resume if the stream breaks. */
  readonly revision: number;
  readonly changes: readonly Change[];
  /** Whether some changes were omitted, because there were too many or they were compacted. */
  readonly isCut: boolean;
}

/** The keys to watch, and the start revision. By default, the watch starts at the current revision. */
export interface FollowOptions {
  readonly prefix: ByteString;
  readonly fromRevision?: number | undefined;
  readonly signal: AbortSignal;
}

/** Yields the changes of all keys that begin with a prefix, a few times a second, until the signal is aborted. */
export async function* followChanges(
  connection: Connection,
  { prefix, fromRevision = 0, signal }: FollowOptions,
): AsyncGenerator<Changes, void, undefined> {
  const path = `api/changes?prefix=${encodeURIComponent(btoa(prefix))}&from=${fromRevision}`;
  for await (const { revision, changes, isCut } of connection.follow<ChangesReport>(path, { signal }))
    yield {
      revision,
      changes: changes.map(({ key, value, ...rest }) => ({
        ...rest,
        key: atob(key),
        value: value === null ? undefined : atob(value),
      })),
      isCut,
    };
}
