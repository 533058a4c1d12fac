/**
 * Queries the surviving member's witness to find out whether the cluster has continued without the survivor, and
 * whether it may still be serving.
 */

import { isFenced } from "@etcd-ts/raft";
import { AssertionError } from "../../lib/assert.ts";
import { equalBytes } from "../../lib/bytes.ts";
import { waitMs } from "../../lib/wait.ts";
import { type Identity, type MemberPorts, memberPaths } from "../../member/index.ts";
import type { Clock } from "../../ports/index.ts";
import { formatId, type OldWitness } from "../../state/membership/index.ts";
import {
  fenceText,
  signOfLifeMs,
  type WitnessEvidence,
  WitnessFence,
  type WitnessOptions,
  type WitnessPlace,
} from "../witness/index.ts";
import type { Survivor } from "./survivor.ts";

const pollMs = 1_000;

/** The I/O interfaces for using a witness from outside the `Witness` feature. */
export interface WitnessPorts extends Pick<MemberPorts, "disk" | "clock" | "random" | "log"> {
  readonly witness?: WitnessOptions | undefined;
}

/** The I/O interfaces that a recovery uses. */
export interface RecoveryPorts extends WitnessPorts, Pick<MemberPorts, "openBackend"> {}

/** A witness whose store is not open, and the member that uses it. */
export interface WitnessAddress extends Pick<WitnessPlace, "witnessId" | "clusterId" | "memberId"> {
  readonly url: string;
}

/** A survivor's witness, with the state of the survivor that is needed to consult and fence it. */
export interface WitnessTarget extends WitnessAddress {
  /** The witness epoch at the end of the survivor's log. */
  readonly epoch: number;
  /** The folder `member` of the data directory. */
  readonly memberDir: string;
}

/** The members' witness tokens, by hexadecimal member ID. A member's token changes for as long as it runs. */
export type Tokens = Readonly<Record<string, string>>;

/** The evidence from a witness, with the members that use it. */
export interface WitnessActivity extends WitnessEvidence {
  /** The IDs of the members that are running. The survivor's own ID stands for the original of its data directory. */
  readonly running: readonly bigint[];
  /** Whether the running members may be committing without the survivor. */
  readonly mayBeServing: boolean;
  /** The tokens of the stopped members. Undefined unless they were watched for `signOfLifeMs`. */
  readonly stoppedTokens: Tokens | undefined;
}

/** The evidence from a witness, or the error that prevented reading it. */
export type WitnessFinding = WitnessActivity | Error;

/** The witness was read and showed that other members may be serving, but it failed before that could be ruled out. */
export class UnfinishedWatchError extends Error {
  /** The payload of the record that was read. */
  readonly payload: Uint8Array;

  constructor(cause: Error, payload: Uint8Array) {
    super(cause.message, { cause });
    this.payload = payload;
  }
}

/** The facts about a survivor that decide how long its witness is watched. */
export interface Consultation {
  /** Whether the survivor starts at a new address, so that its original may be running elsewhere. */
  readonly hasMoved?: boolean;
  /**
   * The `stoppedTokens` of an earlier consultation. They replace the wait: every other token counts as that of a
   * running member.
   */
  readonly stoppedTokens?: Tokens | undefined;
}

/** An open witness, and the state from which its members are watched. */
interface Watch extends Pick<Consultation, "stoppedTokens"> {
  readonly witness: WitnessFence;
  readonly survivor: Survivor;
  readonly first: WitnessEvidence;
}

/** Returns the address at which a member uses a witness. */
export function addressOf(
  { id, url }: Pick<OldWitness, "id" | "url">,
  { clusterId, memberId }: Identity,
): WitnessAddress {
  return { witnessId: id, url, clusterId, memberId };
}

/** Returns the survivor's witness, or undefined if it has none. */
export function targetOf(survivor: Survivor): WitnessTarget | undefined {
  const { witness, commit } = survivor;
  if (witness === undefined) return undefined;

  return {
    ...addressOf(witness, survivor),
    // While the witness is idle, only a witness epoch that begins after the survivor's commit index can have committed
    // entries without the survivor.
    epoch: witness.epoch || commit,
    memberDir: memberPaths(survivor).member,
  };
}

/**
 * Returns the evidence in the survivor's witness, or undefined if it has none. If the cluster could be serving without
 * the survivor, watches the members' tokens for up to `signOfLifeMs` to see whether it is.
 */
export async function consultWitness(
  ports: RecoveryPorts,
  survivor: Survivor,
  { hasMoved = false, stoppedTokens }: Consultation = {},
): Promise<WitnessFinding | undefined> {
  const target = targetOf(survivor);
  if (target === undefined) return undefined;

  return await withWitness(ports, target, async (witness) => {
    const first = await witness.consult();
    if (!hasMoved && !needsWatch(survivor, first))
      return { ...first, running: [], mayBeServing: false, stoppedTokens: undefined };

    return await watch(ports.clock, { witness, survivor, first, stoppedTokens }).catch((error: Error) => {
      throw error instanceof AssertionError ? error : new UnfinishedWatchError(error, first.payload);
    });
  });
}

/**
 * Returns the `fenceText` of the record if the witness has shown members that may be serving. Even a minority may be,
 * with members that cannot reach the witness. The cluster that has claimed a fenced witness writes no tokens there, so
 * it counts as running.
 */
export function rivalIn(finding: WitnessFinding | undefined): string | undefined {
  if (finding instanceof UnfinishedWatchError) return fenceText(finding.payload);
  if (finding === undefined || finding instanceof Error) return undefined;
  return finding.running.length > 0 || finding.rivalId !== undefined ? fenceText(finding.payload) : undefined;
}

/** Returns the term in the record of the survivor's witness; 0 if it has none, or that is fenced or cannot be read. */
export async function readWitnessTerm(ports: WitnessPorts, survivor: Survivor): Promise<number> {
  const target = targetOf(survivor);
  const found = target && evidenceIn(await withWitness(ports, target, (witness) => witness.consult()));
  return found === undefined || isFenced(found.record) ? 0 : found.record.term;
}

/** Returns whether other members could be committing without the survivor, given the first evidence. */
function needsWatch(survivor: Survivor, { isCopy, record, holderId, rivalId }: WitnessEvidence): boolean {
  const others = survivor.membership.voters.flatMap(({ id }) => (id === survivor.memberId ? [] : id));

  // The survivor's own fence hides a holder, which may not have found that fence yet.
  const hidesHolder = isFenced(record) && record.isHeld && rivalId === undefined;
  return isCopy || holderId !== undefined || hidesHolder || isMajority(others, survivor);
}

/**
 * Polls the tokens until the running members may be serving, or the time is over. Rejects if the first or the last poll
 * fails.
 */
async function watch(clock: Clock, { witness, survivor, first, stoppedTokens }: Watch): Promise<WitnessActivity> {
  const { memberId, membership } = survivor;
  const ids = [...new Set([...membership.voters.map(({ id }) => id), memberId, first.holderId ?? memberId])];
  const before = stoppedTokens ?? (await readTokens(witness, ids));
  const endMs = clock.nowMs() + (stoppedTokens === undefined ? signOfLifeMs : 0);

  const poll = async (): Promise<WitnessActivity> => {
    const tokens = await readTokens(witness, ids);
    const evidence = await witness.consult();

    const isStopped = (key: string) => tokens[key] === before[key];
    const renewing = ids.filter((id) => !isStopped(formatId(id)));
    const { payload, record, isCopy } = evidence;
    const writers = equalBytes(payload, first.payload) || isFenced(record) ? [] : [record.writer];

    // Unless the data is a copy, a write in the survivor's name is a late one of its own last run.
    const running = [...new Set([...renewing, ...writers])].filter((id) => id !== memberId || isCopy);
    const mayBeServing = mayServe(survivor, evidence, running);
    const stopped = Object.fromEntries(Object.entries(tokens).filter(([key]) => isStopped(key)));
    return { ...evidence, running, mayBeServing, stoppedTokens: mayBeServing ? undefined : stopped };
  };

  for (; clock.nowMs() < endMs; await waitMs(clock, pollMs)) {
    const activity = await poll().catch(() => undefined);
    if (activity?.mayBeServing === true) return activity;
  }
  return await poll();
}

/** Runs `use` on a survivor's witness. Returns the error if the store fails. */
export function withWitness<Result>(
  ports: WitnessPorts,
  target: WitnessTarget,
  use: (witness: WitnessFence) => Promise<Result>,
): Promise<Result | Error> {
  const { memberDir, epoch } = target;
  return withPlace(ports, target, (place) => use(new WitnessFence(place, { disk: ports.disk, memberDir, epoch })));
}

/** Opens the store of a witness, runs `use`, and closes the store. Returns the error if either fails. */
export async function withPlace<Result>(
  { witness: access, random }: WitnessPorts,
  { url, witnessId, clusterId, memberId }: WitnessAddress,
  use: (place: WitnessPlace) => Promise<Result>,
): Promise<Result | Error> {
  if (access === undefined) return new Error("this process has no access to stores");

  try {
    const store = await access.open(url);
    return await use({ store, random, witnessId, clusterId, memberId }).finally(() => store.close());
  } catch (error) {
    if (error instanceof AssertionError) throw error;
    return error as Error;
  }
}

async function readTokens(witness: WitnessFence, ids: readonly bigint[]): Promise<Tokens> {
  return Object.fromEntries(await Promise.all(ids.map(async (id) => [formatId(id), await witness.tokenOf(id)])));
}

function mayServe(survivor: Survivor, { holderId, isCopy }: WitnessEvidence, running: readonly bigint[]): boolean {
  if (isMajority(running, survivor) || running.includes(survivor.memberId)) return true;
  if (holderId !== undefined) return running.includes(holderId);

  // The original of a copy may be running without access to the witness, and complete the others' quorum.
  return isCopy && running.length > 0;
}

function isMajority(ids: readonly bigint[], { membership }: Survivor): boolean {
  return 2 * ids.length > membership.voters.length;
}

/** Returns the evidence in a finding; undefined if the read has failed. */
export function evidenceIn<Evidence>(finding: Evidence | Error): Evidence | undefined {
  return finding instanceof Error ? undefined : finding;
}
