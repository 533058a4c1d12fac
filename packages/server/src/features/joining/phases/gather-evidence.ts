/**
 * The second step of a start: asks the peers, the old witnesses and the backup about an inspected data directory. It
 * asks only what can change the decision, so an ordinary restart without `--join` or a backup is immediate.
 */

import type { MemberPorts } from "../../../member/index.ts";
import type { PeerClient } from "../../../ports/index.ts";
import { findTimelines } from "../../backup/archive/index.ts";
import {
  type ForcedStartPorts,
  findSupersessions,
  firstInForce,
  isUndisturbed,
  readLastUpload,
  successorOf,
} from "../../recovery/index.ts";
import { copyOfSurvivor } from "../copies/describe-copy.ts";
import { hasLeftPeers, type LaterBackup, type RestartEvidence } from "../decide/data-rules.ts";
import type { WaitRecord } from "../decide/wait-causes.ts";
import type { JoinConfig } from "../files/join-intent.ts";
import { backupCheckMs, beforeTimeout, timelinesCheckMs } from "../joining-timing.ts";
import type { Callers } from "../peers/callers.ts";
import type { Requester, StatusResponse } from "../peers/protocol.ts";
import { findRival, missedRestore } from "../peers/rival-cluster.ts";
import { peerUrlsOf, surveyPeers } from "../peers/survey.ts";
import type { Inspection } from "./inspect-directory.ts";

/** The interfaces of the starting server, and the kind of its start. */
export interface Gathering {
  readonly ports: MemberPorts & ForcedStartPorts;
  /** The client for status requests. It must have a short timeout. */
  readonly client: PeerClient;
  readonly callers: Callers;
  /** The value of `--join`; undefined without it, and if the start must not ask the peers there. */
  readonly join: JoinConfig | undefined;
  /**
   * `forced` is an operator's decision, on any copy of the data. `resumed` follows a wait that has compared the copies.
   */
  readonly start: "plain" | "forced" | "resumed";
}

/** Returns the evidence about a data directory. It writes nothing. */
export async function gatherEvidence(
  inspection: Inspection,
  gathering: Gathering,
): Promise<Omit<RestartEvidence, "wasUnlisted">> {
  const { join, start } = gathering;
  const facts = start === "forced" ? { ...inspection, members: [] } : inspection;
  const ask = (urls: readonly string[], requester: Requester) =>
    surveyPeers(gathering.client, urls, { ...requester, except: facts.self.peerUrls });

  // After machines were replaced, `--join` may omit the survivor of a quorum recovery, so ask the member list too.
  const requester = { id: facts.self.id, clusterId: facts.clusterId };
  const memberUrls = peerUrlsOf(facts.members);
  const unlisted = join === undefined ? [] : memberUrls.filter((url) => !join.urls.includes(url));
  const [listed, known, former, otherHistory, backup] = await Promise.all([
    ask(join?.urls ?? [], requester),
    ask(hasLeftPeers(facts) ? memberUrls : unlisted, requester),
    ask(start === "forced" ? [] : facts.formerUrls, { wantsCopy: true }),
    start === "forced" ? undefined : findOtherHistory(inspection, gathering),
    start === "plain"
      ? findLaterBackup(inspection, { ...gathering, ask: () => ask(memberUrls, { wantsCopy: true }) })
      : undefined,
  ]);

  const recorded = listed.flatMap(({ status }) => (status?.clusterId === facts.clusterId ? status.requesterUrls : []));
  const atRecorded = await ask(recorded, {});
  const restored = start === "forced" ? undefined : missedRestore([...listed, ...known], inspection);
  const superseded = otherHistory ?? restored;

  const responses = { listed, known, former, atRecorded };
  return { ...facts, ...responses, join, acceptsShortLog: start !== "plain", superseded, backup };
}

/** Returns the wait record that an old witness calls for, or a cluster beside which this member was restored alone. */
async function findOtherHistory(inspection: Inspection, gathering: Gathering): Promise<WaitRecord | undefined> {
  const { survivor, directory, self, clusterId, placement, incarnations } = inspection;
  const { ports, client, callers, join } = gathering;

  const superseded = survivor && (await firstInForce(await findSupersessions(ports, survivor), ports.disk, survivor));
  if (superseded !== undefined) return superseded;

  // Only with `--join`, because listening for callers would delay the first start of every restored member.
  const voters = survivor?.membership.voters ?? directory.storage.raftLog.initialState().confState.voters;
  const isRestored = incarnations.own === undefined && placement === undefined;
  if (!isRestored || voters.length !== 1 || join === undefined) return undefined;

  await callers.listen();
  const ignoredIds = [clusterId, ...incarnations.ignoredClusters];
  const urls = [...join.urls, ...callers.urlsOutside(ignoredIds)];
  const search = { urls, peerUrls: join.urls, voters: [self], ignoredIds, isLoneBootstrap: false };
  return findRival(client, search);
}

async function findLaterBackup(
  { survivor, notes, self }: Inspection,
  { ports: { backup, clock, log }, ask }: Gathering & { ask(): Promise<StatusResponse[]> },
): Promise<LaterBackup | undefined> {
  if (backup === undefined || survivor?.branch === undefined) return undefined;

  const read = <Value>(timeoutMs: number, reading: Promise<Value>) =>
    beforeTimeout(clock, timeoutMs, reading).catch(
      ({ message }: Error) => void log.warn("starting without comparing this data with the backup", { error: message }),
    );

  const { store, bootstraps } = backup;
  const { timeline } = survivor;
  const first = Promise.all([
    timeline === undefined ? undefined : readLastUpload(store, timeline),
    !bootstraps || isUndisturbed(store, survivor),
  ]);
  const [last, isCurrent = true] = (await read(backupCheckMs, first)) ?? [];
  const all = isCurrent ? undefined : await read(timelinesCheckMs, findTimelines(store));
  const successor = all && successorOf({ ...survivor, advertisedUrls: self.peerUrls }, all, clock);

  const upload = last !== undefined && last.index > survivor.index ? last : undefined;
  if (upload === undefined && successor === undefined) return undefined;

  const own = copyOfSurvivor(survivor, notes);
  return { upload, successor, ownUploader: backup.uploader, own, responses: await ask() };
}
