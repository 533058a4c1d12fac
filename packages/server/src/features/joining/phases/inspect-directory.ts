/**
 * The first step of a start: opens the data directory, and reads what the later steps need. The member does not run
 * yet.
 */

import {
  closeDirectory,
  type MemberOptions,
  type MemberPorts,
  memberPaths,
  type OpenDirectory,
  openDirectory,
  type StartPlan,
} from "../../../member/index.ts";
import { type Backend, StoreCorruptionError } from "../../../ports/index.ts";
import { formatId } from "../../../state/membership/index.ts";
import { ShortWalError } from "../../../storage/wal/index.ts";
import { currentTimelineIn, type ForcedStartPorts, type Survivor, survivorIn } from "../../recovery/index.ts";
import { readOverruledSurvivors } from "../../witness/index.ts";
import { readStoredNotes, type StoredNotes } from "../copies/describe-copy.ts";
import type { DirectoryFacts } from "../decide/data-rules.ts";
import { readFormerPeers } from "../files/former-peers.ts";
import { type IncarnationRecord, readIncarnations } from "../files/incarnation.ts";
import { planOf, readIntent, writeIntent } from "../files/join-intent.ts";
import { type Placement, participantOf } from "../peers/protocol.ts";
import { DirectoryRestored } from "./initial-restore.ts";

/** An open data directory, and its content. The owner must start a member on `directory`, or close it. */
export interface Inspection extends DirectoryFacts {
  readonly directory: OpenDirectory;
  /** The state of the store and the log; undefined if the start has yet to create, import or rebuild the store. */
  readonly survivor: Survivor | undefined;
  /** The cluster and the member list of the first start, if the member has joined or bootstrapped by itself. */
  readonly placement: Placement | undefined;
  readonly incarnations: IncarnationRecord;
  readonly notes: StoredNotes;
  /** The URLs of the members that a restore in place has left behind, until the restored member has run. */
  readonly formerUrls: readonly string[];
}

type Ports = MemberPorts & ForcedStartPorts;

/**
 * Opens and reads the data directory, or returns the error of a WAL that ends early. Without a WAL, it creates one for
 * the plan of `planJoin`, or else of the flags, unless `planJoin` restores a backup.
 * Rejects if the directory cannot be used.
 */
export async function inspectDirectory(
  ports: Ports,
  options: MemberOptions,
  planJoin: (() => Promise<StartPlan>) | undefined,
): Promise<Inspection | ShortWalError | DirectoryRestored> {
  let directory: OpenDirectory;
  try {
    directory = await openDirectory(ports, options, planJoin);
  } catch (error) {
    if (error instanceof ShortWalError || error instanceof DirectoryRestored) return error;
    throw error;
  }

  try {
    const { disk } = ports;
    const { raftLog, identity, fresh } = directory.storage;
    const id = formatId(identity.memberId);

    const stored = await readIntent(disk, options);
    const intent = stored?.self.id === id && stored.placement !== undefined ? stored : undefined;
    if (stored !== undefined && !stored.hasWal) await writeIntent(disk, options, { ...stored, hasWal: true });

    const files = {
      incarnations: await readIncarnations(disk, options),
      overruledIds: await readOverruledSurvivors({ disk, memberDir: memberPaths(options).member }),
      formerUrls: await readFormerPeers(disk, options.dataDir),
      notes: await readStoredNotes(disk, options),
    };
    // Open the store last, so that no later failure leaves it open.
    const { backend, survivor } = (await readStore(ports, options, directory)) ?? {};
    const isListed = survivor?.membership.member(survivor.memberId) !== undefined;

    return {
      ...files,
      directory: { ...directory, backend, plan: intent ? planOf(intent) : directory.plan },
      self: { id, name: options.name, peerUrls: options.advertisePeerUrls },
      clusterId: formatId(identity.clusterId),
      placement: intent?.placement,
      isInterrupted: planJoin !== undefined && fresh && intent === undefined,
      survivor,
      members: isListed ? survivor.membership.members.map(participantOf) : (intent?.placement?.members ?? []),
      history: survivor?.history ?? { raftLog, appliedIndex: 0, membership: { generations: [] } },
    };
  } catch (error) {
    await closeDirectory(directory);
    throw error;
  }
}

/** Opens and reads the store. A corrupt one is left to the start, because the member may have to join again anyway. */
async function readStore(ports: Ports, options: MemberOptions, { storage }: OpenDirectory) {
  const path = memberPaths(options).store;
  if (storage.fresh || (await ports.disk.stat(path)) === undefined) return undefined;

  let backend: Backend | undefined;
  try {
    backend = ports.openBackend(path);
    const found = survivorIn(backend, storage, options);
    return { backend, survivor: { ...found, ...(ports.backup && currentTimelineIn(backend, found)) } };
  } catch (error) {
    await backend?.close();
    if (error instanceof StoreCorruptionError) return undefined;
    throw error;
  }
}
