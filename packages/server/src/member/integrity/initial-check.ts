/**
 * The corruption check that runs before a member serves clients (`InitialCorruptCheck`). It compares the hash of the
 * local store with the peers' hashes at the same revision.
 */

import { formatGoDuration } from "../../lib/go-duration.ts";
import { formatId } from "../../state/membership/index.ts";
import { isFailure } from "../../state/mvcc/index.ts";
import type { CheckParts, PeerHash, PeerHashFailure } from "./peer-hashes.ts";

/**
 * Throws if a peer has a different hash at the same revision and compact revision, or if the local store cannot be
 * hashed.
 */
export async function checkBeforeServing({
  memberId,
  store,
  peers,
  log,
  timeoutMs,
}: Omit<CheckParts, "raise">): Promise<void> {
  const self = { "local-member-id": formatId(memberId) };
  log.info("starting initial corruption check", { ...self, timeout: formatGoDuration(timeoutMs) });
  const own = await store.hashKv(0);
  if (isFailure(own)) throw new Error(`${formatId(memberId)} failed to fetch hash (${own.error})`);

  const ownFields = {
    ...self,
    "local-member-revision": own.hashRevision,
    "local-member-compact-revision": own.compactRevision,
    "local-member-hash": own.hash,
  };

  let differs = false;
  for (const peer of await peers.at(own.hashRevision)) {
    const { found, failure } = peer;
    const fields = { ...ownFields, ...fieldsOf(peer) };
    if (failure !== undefined && failure !== "unreachable") log.warn(failureMessages[failure], fields);
    if (found === undefined || found.hash === own.hash) continue;

    const isComparable = found.compactRevision === own.compactRevision;
    log.warn(`found different ${isComparable ? "hash" : "compact revision"} values from remote peer`, fields);
    differs ||= isComparable;
  }

  if (differs) throw new Error(`${formatId(memberId)} found data inconsistency with peers`);
  log.info("initial corruption checking passed; no corruption", self);
}

const failureMessages: Readonly<Record<Exclude<PeerHashFailure, "unreachable">, string>> = {
  futureRevision: "cannot fetch hash from slow remote peer",
  compacted: "cannot fetch hash from remote peer; local member is behind",
  otherCluster: "cluster ID mismatch",
};

function fieldsOf({ id, urls, found }: PeerHash): Readonly<Record<string, unknown>> {
  const peer = { "remote-peer-id": formatId(id), "remote-peer-endpoints": urls };
  if (found === undefined) return peer;
  return {
    ...peer,
    "remote-peer-revision": found.currentRevision,
    "remote-peer-compact-revision": found.compactRevision,
    "remote-peer-hash": found.hash,
  };
}
