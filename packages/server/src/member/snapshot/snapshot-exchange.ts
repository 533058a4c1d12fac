/**
 * Sends and receives snapshots. To send, it commits the store and streams a view of it while the member keeps running;
 * the message carries the view's own index and term. For receiving, see `SnapshotInbox`. After the store is replaced,
 * all state is reloaded from it.
 *
 * An open view prevents the store from reusing space. The content stream closes the view when it finishes or is
 * aborted. If the stream is never read, because the peer cannot accept it, the view is closed when the transfer's end
 * is reported.
 */

import { type ConfState, type HardState, type Message, noBytes, type Snapshot } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { endOfTurn } from "../../lib/wait.ts";
import type { BackendView, Clock, Logger, PeerNetwork } from "../../ports/index.ts";
import type { Extensions } from "../../state/apply/index.ts";
import { formatId, type ReadonlyMember } from "../../state/membership/index.ts";
import { readAppliedIndex, readAppliedTerm } from "../../state/mvcc/index.ts";
import { readExtensionRecords } from "../../storage/bolt/index.ts";
import type { MemberCounters } from "../member-metrics.ts";
import type { CommitScheduler } from "../requests/commit-scheduler.ts";
import { readConfState } from "../requests/conf-state-record.ts";
import { type MemberState, reloadState } from "../start/member-state.ts";
import type { MemberStorage } from "../start/open-storage.ts";
import { encodeEtcdSnapshot } from "./etcd-snapshot.ts";
import { checkNoV2Missing } from "./missing-v2.ts";
import { recordSnapshot, type SnapshotInbox } from "./snapshot-inbox.ts";
import { encodeContent } from "./store-content.ts";

/** Dependencies of `SnapshotExchange`: the state, the storage, the peer network and callbacks. */
export interface SnapshotExchangeParts {
  readonly state: MemberState;
  readonly storage: MemberStorage;
  readonly network: PeerNetwork;
  readonly commitScheduler: CommitScheduler;
  readonly inbox: SnapshotInbox;
  readonly log: Logger;
  readonly clock: Clock;
  readonly counters: MemberCounters;
  /** Returns the current ConfState, as a fallback for older stores that do not record it. */
  confState(): ConfState;
  /** Passes a snapshot message to the Raft core, once its content is durable. */
  step(message: Message): void;
  /** Aborts any local snapshot of the state that is about to be replaced. */
  beforeInstall(): Promise<void>;
  /** Called when a transfer begins, with the message that has caused it. */
  onSending(message: Message): void;
  /** Called when preparing a snapshot failed, so that nothing was sent. */
  onNotSent(to: bigint): void;
  /** Called after a snapshot has replaced the state; `before` is the previous member list. */
  onInstalled(snapshot: Snapshot, before: readonly ReadonlyMember[]): void;
}

/** An outgoing snapshot transfer that is in progress. */
interface Sending {
  readonly to: bigint;
  view: BackendView | undefined;
  /**
   * Whether reading of the content stream has started. If so, the stream is responsible for closing the backend view.
   */
  isBegun: boolean;
}

/** Sends snapshots to members that are behind the compacted log, and installs snapshots from the leader. */
export class SnapshotExchange {
  readonly #parts: SnapshotExchangeParts;
  /** Outgoing transfers in progress, oldest first. */
  readonly #sending: Sending[] = [];
  /** Index of the newest received snapshot whose content may still exist; 0 if there is none. */
  #receivedIndex = 0;
  #installing: Promise<void> | undefined;

  constructor(parts: SnapshotExchangeParts) {
    this.#parts = parts;
  }

  /** Returns whether a snapshot is being sent to the member with this ID. */
  isSendingTo(id: bigint): boolean {
    return this.#sending.some(({ to }) => to === id);
  }

  /** Starts sending a snapshot of the current state to the message's recipient. */
  send(message: Message): void {
    const sending: Sending = { to: message.to, view: undefined, isBegun: false };
    this.#sending.push(sending);
    this.#parts.onSending(message);

    this.#sendView(message, sending).catch((error) => {
      this.#parts.log.warn("failed to prepare a snapshot to send", {
        "remote-peer-id": formatId(message.to),
        error: String(error),
      });
      this.#end(sending);
      this.#parts.onNotSent(message.to);
    });
  }

  /** Records that a transfer to this peer has finished, successfully or not. */
  sent(to: bigint): void {
    const sending = this.#sending.find((one) => one.to === to);
    assert(sending !== undefined, "a snapshot was reported sent twice");
    this.#end(sending);
  }

  #end(sending: Sending): void {
    this.#sending.splice(this.#sending.indexOf(sending), 1);
    if (!sending.isBegun) sending.view?.close();
  }

  /** Stores a snapshot from the leader durably, then passes its message to the Raft core. */
  async receive(message: Message, content: AsyncIterable<Uint8Array>, form = { isDatabase: false }): Promise<void> {
    const { snapshot } = message;
    if (snapshot === undefined) throw new Error("a snapshot message without a snapshot");

    const { inbox, state, step, storage, network } = this.#parts;
    if (form.isDatabase || snapshot.data.length > 0) {
      const { memberId } = storage.identity;
      await checkNoV2Missing(message.from, { ...state, memberId, network });
    }

    // Remove obsolete snapshots first. Each is as large as the store, and one that the Raft core ignored is never
    // installed.
    await inbox.forgetUpTo(state.store.appliedIndex);
    await inbox.receive(snapshot, content, form);
    this.#receivedIndex = Math.max(this.#receivedIndex, snapshot.metadata.index);

    // Drop the snapshot's data: the stored content already includes it.
    step({ ...message, snapshot: { ...snapshot, data: noBytes } });
  }

  /**
   * Removes received snapshots that were never installed because the log caught up first. Call it after each backend
   * commit.
   */
  storeCommitted(): void {
    const { inbox, state, log } = this.#parts;
    const { appliedIndex } = state.store;
    if (this.#receivedIndex === 0 || appliedIndex < this.#receivedIndex) return;

    this.#receivedIndex = 0;
    inbox
      .forgetUpTo(appliedIndex)
      .catch((error) => log.warn("failed to remove the content of a snapshot", { error: String(error) }));
  }

  /** Installs a snapshot that the Raft core has accepted, replacing this member's state. */
  install(snapshot: Snapshot, hardState: HardState): Promise<void> {
    this.#installing = this.#install(snapshot, hardState);
    return this.#installing;
  }

  /** Resolves once the installation in progress, if any, has ended. Until then it needs the WAL and the store. */
  async awaitInstall(): Promise<void> {
    await this.#installing?.catch(() => {});
  }

  async #install(snapshot: Snapshot, hardState: HardState): Promise<void> {
    const { state, storage, inbox, counters, commitScheduler, beforeInstall, onInstalled } = this.#parts;
    counters.snapshotApplying.inc();
    try {
      await beforeInstall();
      const before = state.membership.members;
      // A later commit index must follow its entries in the WAL, or it would cover those that the snapshot replaces.
      const commit = Math.min(hardState.commit, snapshot.metadata.index);
      await recordSnapshot({ wal: storage.wal, files: storage.snapshots }, snapshot, { ...hardState, commit });

      // Reload in the same event-loop turn as the replacement: the old in-memory index does not match the new records.
      let hasAdditions = false;
      await inbox.install(snapshot, state.backend, {
        prepare: (view) => state.store.prepareReload(view),
        onReplaced: () => {
          hasAdditions = this.#reload(snapshot);
        },
      });

      assert(state.store.appliedIndex === snapshot.metadata.index, "the installed store is not that of the snapshot");
      onInstalled(snapshot, before);
      if (hasAdditions) await commitScheduler.commit();
    } finally {
      counters.snapshotApplying.dec();
    }
  }

  /**
   * Reloads the state from an installed snapshot, and stages the old witnesses that it lacks. Returns whether there
   * were any.
   */
  #reload({ metadata }: Snapshot): boolean {
    const { state, storage } = this.#parts;
    const { membership } = state;
    const { witness, oldWitnesses } = membership;

    // A member that has yet to apply its own addition may know the witnesses from before a quorum recovery or a drill.
    const wasMember = membership.member(storage.identity.memberId) !== undefined;
    reloadState(state);
    return wasMember && membership.keepOldWitnesses({ witness, oldWitnesses }, metadata.index);
  }

  async #sendView(message: Message, sending: Sending): Promise<void> {
    const { state, commitScheduler, network, clock, confState } = this.#parts;
    const takesPairs = await network.takesPairs(message.to);
    await commitScheduler.commit();

    const view = state.backend.view();
    sending.view = view;

    const metadata = {
      index: readAppliedIndex(view),
      term: readAppliedTerm(view),
      confState: readConfState(view) ?? confState(),
    };

    assert(metadata.index >= (message.snapshot?.metadata.index ?? 0), "the store is behind the log's snapshot");
    const peer = network.releaseOf(message.to);
    if (state.auth.store.isEnabled && peer === undefined)
      throw new Error("authentication is enabled, and the member is not known to support it: upgrade that member");

    checkExtensions(state.extensions, { view, peerKinds: peer?.extensions });
    if (takesPairs) {
      const content = this.#content(encodeContent(view), sending);
      return network.sendSnapshot({ ...message, snapshot: { data: noBytes, metadata } }, content);
    }

    const release = peer?.version;
    if (release === undefined) throw new Error("the release of the member is not known yet");

    const { clusterVersion } = state.membership;
    const { data, content } = await encodeEtcdSnapshot({ view, clock, release, clusterVersion });
    network.sendSnapshot({ ...message, snapshot: { data, metadata } }, this.#content(content, sending));
  }

  async *#content(encoded: AsyncGenerator<Uint8Array>, sending: Sending): AsyncGenerator<Uint8Array> {
    const { clock, counters } = this.#parts;
    assert(this.#sending.includes(sending), "a snapshot is not read when its end was told");
    sending.isBegun = true;

    const startedMs = clock.nowMs();
    for await (const piece of encoded) {
      yield piece;
      // Yield to the event loop explicitly, because a receiver that is faster than this member never causes
      // backpressure.
      await endOfTurn(clock);
    }

    counters.snapshotSendSeconds.observe((clock.nowMs() - startedMs) / 1000);
  }
}

/**
 * Throws if the peer does not support an extension that is in use, either in the current state or in `view`, which may
 * be a few entries older.
 */
function checkExtensions(
  extensions: Extensions,
  { view, peerKinds }: { readonly view: BackendView; readonly peerKinds: readonly string[] | undefined },
): void {
  const inView = extensions.list.find(({ kinds, keyPrefix, scope, fence }) => {
    const isLacking = fence !== undefined && peerKinds?.includes(kinds[0]) !== true;
    return isLacking && scope === "data" && readExtensionRecords(view, [keyPrefix]).length > 0;
  });
  const fence = inView?.fence ?? extensions.fenceAgainst(peerKinds);
  if (fence !== undefined) throw new Error(fence.snapshotRefusal);
}
