// Decides from the followers' responses when a leader needs the witness. These rules are based on ticks, and affect
// only liveness, not safety.

import { committedIndex } from "../quorum/index.ts";
import { type Entry, EntryType, Role } from "../types.ts";
import { type Acknowledged, halfAgreedOn, votersAfter } from "./half-quorum.ts";
import type { Raft } from "./raft.ts";
import type { WitnessState } from "./witness-state.ts";

/** Number of election timeouts for which a leader without a majority waits for the witness before it steps down. */
const holdTimeouts = 2;

/** Advances by one tick the leader's counters of how long its followers have been silent, lagging or healthy. */
export function observeFollowers(raft: Raft, witness: WitnessState): void {
  const { tracker, config } = raft;
  for (const progress of tracker.all) if (progress.id !== raft.id) progress.silentTicks++;
  for (const [id, ticksLeft] of witness.departing) {
    if (ticksLeft > 1) witness.departing.set(id, ticksLeft - 1);
    else witness.departing.delete(id);
  }

  if (tracker.committedIndex() < witness.lagIndex) witness.lagTicks++;
  else {
    witness.lagIndex = tracker.progress(raft.id)?.match ?? 0;
    witness.lagTicks = 0;
  }
  witness.healthyTicks = isMajorityHealthy(raft, witness) ? witness.healthyTicks + 1 : 0;
  // A follower whose disk hangs still responds to heartbeats, so a majority that lags counts as stalled, just like a
  // majority that is silent.
  const isStalled = witness.lagTicks >= config.electionTick || !isMajority(raft, heardWithin(config.electionTick));
  witness.stalledTicks = isStalled && witness.role !== "holding" ? witness.stalledTicks + 1 : 0;
}

/** Implements `RawNode.announceDeparture`, which documents the result. */
export function announceDeparture(raft: Raft, id: bigint): boolean {
  const { witness, tracker, config } = raft;
  if (raft.role !== Role.leader) return false;
  if (witness === undefined || !tracker.confState.voters.includes(id)) return true;

  witness.departing.set(id, config.electionTick);
  return !needsHoldForDeparture(raft, witness);
}

/**
 * Returns whether the leader must hold the witness, because commits would otherwise pause once the departing voters
 * have stopped.
 */
export function needsHoldForDeparture(raft: Raft, witness: WitnessState): boolean {
  return witness.departing.size > 0 && witness.role !== "holding" && !isMajority(raft, heardRecently(raft));
}

/**
 * Returns whether half of the voters could commit now with the witness. If they could not, holding the witness would
 * only block the other half.
 */
export function isHalfHealthy(raft: Raft, { lagIndex }: WitnessState): boolean {
  const isHeard = heardRecently(raft);
  return halfAgreedOn(raft, (progress) => (progress.match >= lagIndex ? isHeard(progress) : 0)) === 1;
}

/**
 * Returns whether a leader may keep leading without a majority: half of the voters are active, and the leader holds the
 * witness or may still acquire it.
 */
export function leadsWithHalf(raft: Raft): boolean {
  const { witness, config } = raft;
  if (witness === undefined || witness.stalledTicks > holdTimeouts * config.electionTick) return false;
  return halfAgreedOn(raft, ({ recentActive }) => Number(recentActive)) === 1;
}

/**
 * Returns whether an entry is a membership change that the nodes which still respond could not commit. Such an entry
 * would block the log.
 */
export function wouldBlockHalf(raft: Raft, entry: Entry): boolean {
  if (entry.type === EntryType.normal || raft.witness === undefined || isMajorityHealthy(raft, raft.witness))
    return false;
  return halfAgreedOn(raft, heardRecently(raft), votersAfter(raft, entry)) === 0;
}

function isMajorityHealthy(raft: Raft, witness: WitnessState): boolean {
  return witness.lagTicks <= raft.config.electionTick / 2 && isMajority(raft, heardRecently(raft));
}

function isMajority({ tracker }: Raft, says: Acknowledged): boolean {
  return committedIndex(tracker.voters().map(says)) === 1;
}

/**
 * Returns a test of whether a voter has responded within half an election timeout. A departing voter counts as silent.
 */
function heardRecently({ config, witness }: Raft): Acknowledged {
  const isHeard = heardWithin(Math.ceil(config.electionTick / 2));
  return (progress) => (witness?.departing.has(progress.id) ? 0 : isHeard(progress));
}

function heardWithin(ticks: number): Acknowledged {
  return ({ silentTicks }) => Number(silentTicks <= ticks);
}
