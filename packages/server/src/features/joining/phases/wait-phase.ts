/**
 * The wait of a server with a wait record. It inspects the directory once. Every second it then gathers
 * the evidence, lets `decide.ts` decide, and publishes the result.
 *
 * The server holds the lock of the directory only for moments, so `etcdutl` can export or recover it meanwhile.
 */

import { AssertionError, assert } from "../../../lib/assert.ts";
import { waitMs, within } from "../../../lib/wait.ts";
import type { MemberOptions, MemberPorts } from "../../../member/index.ts";
import { DiskError, type PeerClient } from "../../../ports/index.ts";
import { hasMoved } from "../../../state/membership/index.ts";
import {
  type BackupEnd,
  consultBackup,
  type ForcedStartPorts,
  listedUrlsOf,
  readLocations,
  readSurvivor,
  readWitnessTerm,
  recordLocations,
  type Survivor,
  takeBack,
  whileLocked,
} from "../../recovery/index.ts";
import type { DataCopy } from "../copies/data-copy.ts";
import { areCompatible } from "../copies/data-copy.ts";
import { copyOfSurvivor, readStoredNotes } from "../copies/describe-copy.ts";
import { recoverCommand } from "../decide/choices.ts";
import { decide } from "../decide/decide.ts";
import type { WaitRecord } from "../decide/wait-causes.ts";
import { rejoinsAtOnce, rivalUrlsIn, type Wait, type WaitDecision, type WaitEvidence } from "../decide/wait-rules.ts";
import { initialUrlsOf } from "../files/join-intent.ts";
import { readWaitRecord, type StoredWaitRecord, updateWaitRecord } from "../files/wait-record.ts";
import { beforeTimeout, comparisonTiming, surveyMs, timelinesCheckMs } from "../joining-timing.ts";
import { hasSameItems, type StatusResponse } from "../peers/protocol.ts";
import { copiesIn, isLeader, peerUrlsOf, surveyPeers } from "../peers/survey.ts";
import { backupUrlOf } from "./quorum-recovery.ts";
import type { Waiting } from "./waiting.ts";

/** The settings and interfaces of the server that waits. */
export interface WaitParts {
  readonly ports: MemberPorts & ForcedStartPorts;
  readonly options: MemberOptions;
  /** The absolute paths, for printed commands. */
  readonly directories: { readonly dataDir: string; readonly walDir: string };
  /** The URLs of `--join`; undefined without that flag. */
  readonly joinUrls: readonly string[] | undefined;
  readonly hasJoinToken: boolean;
  /** The client for status requests. It must have a short timeout. */
  readonly client: PeerClient;
  readonly waiting: Waiting;
  /**
   * Carries out a recovery that `etcdutl recover` has requested, if there is one. Resolves with whether it has begun.
   */
  beginRecovery(): Promise<boolean>;
}

/** The decision that has ended a wait, and the wait record that it applies to. */
export type WaitOutcome = Exclude<WaitDecision, Wait> & { readonly waitRecord: WaitRecord };

const backupPollMs = 30_000;
/** The maximum number of peer URLs that are asked, apart from those of `--join`. */
const urlsMax = 64;

/** One wait of one server. Call `run` once. */
export class WaitPhase {
  /** The data in the directory, which the server shows to its peers; undefined unless it has been read. */
  own: DataCopy | undefined;
  readonly #parts: WaitParts;
  #survivor: Survivor | undefined;
  #isInspected = false;
  #witnessTerm = 0;
  #backup: { readonly end: BackupEnd | undefined; readonly dueMs: number } | undefined;

  constructor(parts: WaitParts) {
    this.#parts = parts;
  }

  /** Waits without a limit. Resolves with undefined if there is no wait record, or a quorum recovery has begun. */
  async run(): Promise<WaitOutcome | undefined> {
    const { ports, options, waiting, beginRecovery } = this.#parts;

    for (; ; await waitMs(ports.clock, comparisonTiming.pollMs)) {
      const waitRecord = await readWaitRecord(ports.disk, options.dataDir);
      if (waitRecord === undefined || (await beginRecovery())) return waiting.clear().then(() => undefined);

      const evidence = await this.#gather(waitRecord);
      const decision = decide("waiting", evidence);
      if (decision.kind === "serve" && decision.takesDefault === true) await this.#takeDefault(waitRecord);
      if (decision.kind !== "wait") return waiting.clear().then(() => ({ ...decision, waitRecord }));

      await this.#store(waitRecord, decision, evidence);
      await this.#publish(decision);
    }
  }

  async #gather(waitRecord: WaitRecord): Promise<WaitEvidence> {
    const { options, joinUrls, hasJoinToken } = this.#parts;
    const self = { name: options.name, peerUrls: options.advertisePeerUrls, hasJoinToken };
    if (rejoinsAtOnce(waitRecord, joinUrls !== undefined))
      return { waitRecord, self, listed: [], own: undefined, responses: [], backup: undefined, witnessTerm: 0 };

    if (!this.#isInspected) await this.#inspect();
    const { own } = this;
    const initial = joinUrls === undefined ? initialUrlsOf(options) : [];
    const all = [...peerUrlsOf(own?.members), ...(waitRecord.rivalUrls ?? []), ...initial];
    const unlisted = all.filter((url) => !joinUrls?.includes(url));
    const [listed, known] = await Promise.all([this.#survey(joinUrls ?? []), this.#survey(unlisted.slice(0, urlsMax))]);

    // A peer with later data may know members that this one does not.
    const asked = [...(joinUrls ?? []), ...unlisted, ...[...listed, ...known].map(({ url }) => url)];
    const learned = copiesIn([...listed, ...known]).flatMap(({ members }) => peerUrlsOf(members));
    const further = await this.#survey(learned.filter((url) => !asked.includes(url)).slice(0, urlsMax));

    const responses = [...listed, ...known, ...further];
    const backup = responses.some(isLeader) ? undefined : await this.#backupEnd(responses);
    return { waitRecord, self, own, responses, backup, listed: joinUrls && listed, witnessTerm: this.#witnessTerm };
  }

  /** Reads the data directory. If it is corrupt, `own` stays undefined, and the member can only join again. */
  async #inspect(): Promise<void> {
    const { ports, options } = this.#parts;
    this.#isInspected = true;

    await whileLocked(ports, options.dataDir, async () => {
      try {
        const stored = await readSurvivor(ports, options);
        this.#survivor = stored && { ...stored, advertisedUrls: options.advertisePeerUrls };
        this.own = this.#survivor && copyOfSurvivor(this.#survivor, await readStoredNotes(ports.disk, options));
        await this.#recordBackup();
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        ports.log.warn("cannot read the data directory", { error: (error as Error).message });
      }
    });

    const term = this.#survivor && within(ports.clock, surveyMs, readWitnessTerm(ports, this.#survivor));
    this.#witnessTerm = (await term) ?? 0;
  }

  /** Makes `etcdutl recover` use this server's backup, not an old image's. A copy keeps naming its original's. */
  async #recordBackup(): Promise<void> {
    const { ports, options } = this.#parts;
    const recorded = this.#survivor ? listedUrlsOf(this.#survivor) : [];
    if (ports.backup === undefined || hasMoved(recorded, options.advertisePeerUrls)) return;

    const backup = { backupUrl: backupUrlOf(ports), keyFile: ports.backup.keyFile };
    await recordLocations(ports.disk, options.dataDir, {
      ...(await readLocations(ports.disk, options.dataDir)),
      ...backup,
    });
  }

  /**
   * Asks the servers at `urls` for their copies. It leaves out this server, but not a running member at its address.
   */
  async #survey(urls: readonly string[]): Promise<StatusResponse[]> {
    const { client, options } = this.#parts;
    const responses = await surveyPeers(client, urls, { wantsCopy: true });

    const isSelf = ({ status }: StatusResponse) =>
      status?.state === "waiting" && hasSameItems(status.self?.peerUrls ?? [], options.advertisePeerUrls);
    return responses.filter((response) => !isSelf(response));
  }

  async #backupEnd(responses: readonly StatusResponse[]): Promise<BackupEnd | undefined> {
    const { clock, backup } = this.#parts.ports;
    const survivor = this.#survivor;
    if (survivor === undefined) return undefined;

    if (this.#backup === undefined || clock.nowMs() >= this.#backup.dueMs) {
      const found = await consultBackup(clock, survivor, backup?.store);
      // Keep what an earlier read has shown: a later failure does not make those writes disappear.
      const end = found instanceof Error ? this.#backup?.end : found;
      this.#backup = { end, dueMs: clock.nowMs() + backupPollMs };
    }

    // A member that is only behind learns of the later timeline from its peers.
    const { end } = this.#backup;
    const isAtPeer = copiesIn(responses).some(
      (copy) => copy.timelines?.includes(end?.successor?.timeline ?? "") && this.own && areCompatible(this.own, copy),
    );
    return backup?.bootstraps === true && !isAtPeer ? end : end && { ...end, successor: undefined };
  }

  /** Makes the member's timeline the default. If that fails, the status of the running backup asks for it. */
  async #takeDefault({ decision }: WaitRecord): Promise<void> {
    const { clock, backup, log } = this.#parts.ports;
    const survivor = this.#survivor;
    assert(backup !== undefined && survivor !== undefined, "only data with a backup has a successor");

    const taking = takeBack({ clock, store: backup.store }, survivor, decision === "keepData");
    await beforeTimeout(clock, timelinesCheckMs, taking).catch(({ message }: Error) =>
      log.warn("failed to make this data's timeline the default", { timeline: survivor.timeline, error: message }),
    );
  }

  /** Stores the comparison and the rival's URLs. It skips that while a tool has the lock, or if the disk is full. */
  async #store(stored: StoredWaitRecord, decision: Wait, evidence: WaitEvidence) {
    const { ports, options } = this.#parts;
    const { disk, clock } = ports;
    const comparison = { histories: decision.histories, choices: decision.choices };
    const rivalUrls = rivalUrlsIn(evidence).slice(0, urlsMax);

    const isRecent = Math.abs(clock.wallMs() - (stored.comparedMs ?? 0)) < comparisonTiming.refreshMs;
    const isSame = JSON.stringify(comparison.choices) === JSON.stringify(stored.comparison?.choices);
    if (isRecent && isSame && decision.waitRecord === stored && hasSameItems(rivalUrls, stored.rivalUrls ?? [])) return;

    try {
      const lock = await disk.lockDirectory(options.dataDir);
      try {
        // A tool may have replaced the data since the wait record was read.
        if ((await readWaitRecord(disk, options.dataDir)) === undefined) return;
        await updateWaitRecord(disk, options.dataDir, {
          ...decision.waitRecord,
          rivalUrls,
          comparison,
          comparedMs: clock.wallMs(),
        });
      } finally {
        await lock.release();
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }

  #publish({ waitRecord: { code }, reason, suggested, histories, choices }: Wait): Promise<void> {
    const { waiting, directories } = this.#parts;
    const step = {
      command: recoverCommand(directories.dataDir, suggested),
      loses: choices.find(({ keep }) => keep === suggested)?.loses ?? "",
    };
    return waiting.set({ code, reason, ...step, directories, comparison: { histories, choices } });
  }
}
