/**
 * Fetches a snapshot from another member before this member's Raft core starts. The membership was lost with the store,
 * so the first peer to send this member a message is queried for the member list. Any etcd-ts member can send the
 * snapshot, with or without a leader.
 */
import { decodeText, encodeText } from "@etcd-ts/proto";
import type { Message, Snapshot } from "@etcd-ts/raft";
import { waitMs } from "../../lib/wait.ts";
import type { Clock, Logger, PeerNetwork, PeerReceiver } from "../../ports/index.ts";
import { decodeMembers, formatId } from "../../state/membership/index.ts";
import type { SnapshotInbox } from "../snapshot/snapshot-inbox.ts";
import { snapshotOnItsWay, snapshotRequest } from "../snapshot/snapshot-request.ts";

/** The member that needs a snapshot, and the inbox that stores it. */
export interface FetchParts {
  readonly memberId: bigint;
  readonly clock: Clock;
  readonly log: Logger;
  /** The peer network, which must not have been started yet. */
  readonly network: PeerNetwork;
  readonly inbox: SnapshotInbox;
  /** The lowest log index that the fetched snapshot may have. */
  readonly neededIndex: number;
}

const retryMs = 500;
const warnEveryMs = 10_000;
const peersMax = 64;
const waiting =
  "waiting for a snapshot to rebuild the store: another member must be running this release or a later one. " +
  'Otherwise replace this member with "etcdctl member remove" and "etcdctl member add"';

/**
 * Fetches a snapshot from a peer. Resolves when it is durable in the inbox, and rejects if this member turns out to
 * have been removed. The returned network wraps the one that was passed in, and can be started once more, for the
 * running member.
 */
export async function fetchSnapshot(parts: FetchParts): Promise<{ snapshot: Snapshot; network: PeerNetwork }> {
  const { clock, log } = parts;
  const fetcher = new SnapshotFetcher(parts);
  const network = startReplaceable(parts.network, fetcher);
  log.info("rebuilding the store from a snapshot of another member", { "needed-index": parts.neededIndex });

  for (let warnAtMs = clock.nowMs() + warnEveryMs; fetcher.snapshot === undefined; await waitMs(clock, retryMs)) {
    if (fetcher.wasRemoved) throw new Error("the member has been permanently removed from the cluster");
    if ((await fetcher.ask()) || clock.nowMs() < warnAtMs) continue;
    log.warn(waiting);
    warnAtMs = clock.nowMs() + warnEveryMs;
  }

  return { snapshot: fetcher.snapshot, network };
}

class SnapshotFetcher implements PeerReceiver {
  snapshot: Snapshot | undefined;
  wasRemoved = false;
  readonly #parts: FetchParts;
  /** The peers to request a snapshot from, in order. */
  readonly #peers = new Set<bigint>();
  #isReceiving = false;

  constructor(parts: FetchParts) {
    this.#parts = parts;
  }

  /**
   * Requests a snapshot from the next peer, unless one is being received. Returns whether a transfer is in progress.
   */
  async ask(): Promise<boolean> {
    const { network, memberId } = this.#parts;
    if (this.#isReceiving) return true;

    const [peer] = this.#peers;
    if (peer === undefined) return false;

    try {
      await this.#addMembersOf(peer);
      if (this.snapshot !== undefined) return true;
      if ((await network.request(peer, snapshotRequest(memberId))).status === snapshotOnItsWay) return true;
    } catch (error) {
      this.#parts.log.debug("failed to ask for a snapshot", { "remote-peer-id": formatId(peer), error: String(error) });
    }

    this.#tryLast(peer);
    return false;
  }

  async #addMembersOf(peer: bigint): Promise<void> {
    const { network, memberId } = this.#parts;
    const { body } = await network.request(peer, { method: "GET", path: "/members", body: new Uint8Array(0) });
    const members = decodeMembers(decodeText(body));
    for (const { id, peerUrls } of members.ok ? members.value : []) {
      if (id === memberId || this.#peers.has(id) || this.#peers.size >= peersMax) continue;
      network.addPeer(id, peerUrls);
      this.#peers.add(id);
    }
  }

  #tryLast(peer: bigint): void {
    if (this.#peers.delete(peer)) this.#peers.add(peer);
  }

  onMessages(messages: readonly Message[]): void {
    for (const { from } of messages) if (this.#peers.size < peersMax) this.#peers.add(from);
  }

  async onSnapshot(...[{ from, snapshot }, content, form]: Parameters<PeerReceiver["onSnapshot"]>): Promise<void> {
    const { inbox, neededIndex } = this.#parts;
    if (this.#isReceiving || this.snapshot !== undefined) throw new Error("another snapshot is being received");

    this.#isReceiving = true;
    try {
      // Reject a snapshot from Go etcd, because it may lack the v2 keys.
      if (snapshot === undefined || snapshot.data.length > 0 || form?.isDatabase === true) {
        throw new Error("a store is not rebuilt from a database file");
      }
      if (snapshot.metadata.index < neededIndex) throw new Error(`the snapshot ends before entry ${neededIndex}`);

      await inbox.receive(snapshot, content);
      this.snapshot = snapshot;
    } catch (error) {
      this.#tryLast(from);
      throw error;
    } finally {
      this.#isReceiving = false;
    }
  }

  async onRequest(): ReturnType<PeerReceiver["onRequest"]> {
    return { status: 503, headers: {}, body: encodeText("the member is rebuilding its store\n") };
  }

  onRemoved(): void {
    this.wasRemoved = true;
  }

  isRemoved(): boolean {
    return false;
  }

  onUnreachable(): void {}

  onGone(): void {}

  onSnapshotSent(): void {}
}

/** Starts the peer network, and returns a wrapper whose `start` only replaces the message receiver. */
function startReplaceable(network: PeerNetwork, first: PeerReceiver): PeerNetwork {
  let receiver = first;
  network.start({
    onMessages: (messages) => receiver.onMessages(messages),
    onSnapshot: (...snapshot) => receiver.onSnapshot(...snapshot),
    onUnreachable: (id) => receiver.onUnreachable(id),
    onGone: (id) => receiver.onGone(id),
    onUnsupported: (id) => receiver.onUnsupported?.(id),
    onSnapshotSent: (id, ok) => receiver.onSnapshotSent(id, ok),
    onRequest: (request) => receiver.onRequest(request),
    onRemoved: () => receiver.onRemoved(),
    isRemoved: (id) => receiver.isRemoved(id),
  });
  return {
    start: (next) => {
      receiver = next;
    },
    send: (message) => network.send(message),
    flush: () => network.flush(),
    takesPairs: (id) => network.takesPairs(id),
    sendSnapshot: (message, content) => network.sendSnapshot(message, content),
    addPeer: (id, urls) => network.addPeer(id, urls),
    removePeer: (id) => network.removePeer(id),
    request: (id, request) => network.request(id, request),
    ask: (url, request) => network.ask(url, request),
    activeSinceMs: (id) => network.activeSinceMs(id),
    roundTripMs: (id) => network.roundTripMs?.(id),
    releaseOf: (id) => network.releaseOf(id),
    close: () => network.close(),
  };
}
