/**
 * `member/former-peers` has the peer URLs of the members that a restore in place has left behind, one on each line. The
 * first start asks them, because the operator may have chosen a history on one of those too.
 */

import { memberPaths } from "../../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../../ports/index.ts";
import { formatId } from "../../../state/membership/index.ts";
import type { Survivor } from "../../recovery/index.ts";
import { peerUrlsOf } from "../peers/survey.ts";
import { readIncarnations, writeIncarnations } from "./incarnation.ts";

const replacedClustersMax = 64;

/** Stores the cluster ID and the peers of `replaced` in the directory of the member that takes its place. */
export async function recordFormerPeers(disk: Disk, dataDir: string, replaced: Survivor): Promise<void> {
  const earlier = await readIncarnations(disk, replaced);

  // An earlier restore that has never run has not asked its own former peers yet.
  const unasked = earlier.own === undefined ? await readFormerPeers(disk, replaced.dataDir) : [];
  const others = replaced.membership.members.filter(({ id }) => id !== replaced.memberId);
  const text = [...unasked, ...peerUrlsOf(others)].join("\n");
  await replaceTextFile(disk, { path: memberPaths({ dataDir }).formerPeers, text });

  const replacedClusters = [...earlier.replacedClusters, formatId(replaced.clusterId)].slice(-replacedClustersMax);
  const record = await readIncarnations(disk, { dataDir });
  await writeIncarnations(disk, { dataDir }, { ...record, replacedClusters });
}

/** Returns the URLs that `recordFormerPeers` has stored; none if it was not called. */
export async function readFormerPeers(disk: Disk, dataDir: string): Promise<string[]> {
  const text = await readTextFile(disk, memberPaths({ dataDir }).formerPeers);
  return text?.split("\n").filter(Boolean) ?? [];
}
