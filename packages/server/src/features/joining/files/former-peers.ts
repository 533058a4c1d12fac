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

/** Stores the cluster ID and the peers of `replaced` in the directory of the member that takes its place. */
export async function recordFormerPeers(disk: Disk, dataDir: string, replaced: Survivor): Promise<void> {
  const others = replaced.membership.members.filter(({ id }) => id !== replaced.memberId);
  const text = peerUrlsOf(others).join("\n");
  await replaceTextFile(disk, { path: memberPaths({ dataDir }).formerPeers, text });

  const record = await readIncarnations(disk, { dataDir });
  await writeIncarnations(disk, { dataDir }, { ...record, replacedCluster: formatId(replaced.clusterId) });
}

/** Returns the URLs that `recordFormerPeers` has stored; none if it was not called. */
export async function readFormerPeers(disk: Disk, dataDir: string): Promise<string[]> {
  const text = await readTextFile(disk, memberPaths({ dataDir }).formerPeers);
  return text?.split("\n").filter(Boolean) ?? [];
}
