/**
 * The file `member/journal`, which marks a data directory as the cache of one journal and holds the server's ID. It is written
 * before the store is created, and keeps a directory from being used with another journal, or with Raft.
 */

import type { Identity } from "../member/index.ts";
import { journalMarkerPath, type MemberOptions, memberPaths } from "../member/index.ts";
import { formatId, parseId } from "../membership/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../ports/index.ts";

type Directory = Pick<MemberOptions, "dataDir" | "walDir">;

/** Returns the identity of the server that used the directory, or undefined if none has. Throws if it holds a Raft member's data. */
export async function readIdentity(disk: Disk, options: Directory): Promise<Identity | undefined> {
  const path = journalMarkerPath(options);
  const text = await readTextFile(disk, path);
  if (text === undefined) return void (await refuseRaftDirectory(disk, options));
  const [, cluster = "", member = ""] = /^cluster (\w+)\nmember (\w+)\n$/.exec(text) ?? [];
  const [clusterId, memberId] = [parseId(cluster), parseId(member)];
  if (clusterId !== undefined && memberId !== undefined) return { clusterId, memberId };
  throw new Error(`${path} is corrupt: delete the data directory ${options.dataDir}, which is only a cache`);
}

async function refuseRaftDirectory(disk: Disk, options: Directory): Promise<void> {
  const { wal, snapshots, store } = memberPaths(options);
  for (const path of [wal, snapshots, store]) {
    if ((await disk.stat(path)) === undefined) continue;
    throw new Error(
      `the data directory ${options.dataDir} belongs to a Raft member (it has ${path}): use an empty directory with ` +
        '--journal-url. To move its data to a journal, run "etcdctl snapshot save", then "etcdutl snapshot restore FILE --journal-url URL"',
    );
  }
}

/** Writes the server's identity file atomically and durably. */
export async function writeIdentity(disk: Disk, options: Directory & Identity): Promise<void> {
  const path = journalMarkerPath(options);
  const text = `cluster ${formatId(options.clusterId)}\nmember ${formatId(options.memberId)}\n`;
  await replaceTextFile(disk, { path, text });
}
