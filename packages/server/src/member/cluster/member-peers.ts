/**
 * Dispatches incoming peer traffic: Raft messages to the Raft core, and requests to their handlers. Also keeps the
 * network's peer list in sync with the membership.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import {
  isForward,
  type PeerNetwork,
  type PeerReceiver,
  type PeerRequest,
  type PeerResponse,
} from "../../ports/index.ts";
import type { Membership, ReadonlyMember } from "../../state/membership/index.ts";
import type { EarlyElection } from "../election/early-election.ts";
import type { RaftControl } from "../raft/raft-control.ts";
import type { WitnessLink } from "../raft/witness-link.ts";
import { isExemptEntry } from "../requests/pause-exemptions.ts";
import type { Services } from "../services.ts";
import type { SnapshotExchange } from "../snapshot/snapshot-exchange.ts";
import { serveSnapshotRequest, snapshotRequestPrefix } from "../snapshot/snapshot-request.ts";
import type { Departures } from "./departures.ts";
import type { ExtensionFence } from "./extension-fence.ts";
import { type PeerResponseParts, servePeer } from "./peer-requests.ts";
import { SnapshotFollowUp, type SnapshotFollowUpParts } from "./snapshot-follow-up.ts";

/** Dependencies of `MemberPeers`: the peer network, and the components that handle incoming traffic. */
export interface MemberPeersParts extends PeerResponseParts, Pick<SnapshotFollowUpParts, "proposeNoOp"> {
  readonly memberId: bigint;
  readonly network: PeerNetwork;
  readonly membership: Membership;
  readonly raft: RaftControl;
  readonly snapshots: SnapshotExchange;
  readonly earlyElection: EarlyElection;
  readonly fence: ExtensionFence;
  readonly departures: Departures;
  readonly witness: WitnessLink;
  readonly services: Pick<Services, "writePause">;
  /** Called when a peer reports that this member was removed. */
  onRemoved(): void;
}

/** Lets a feature drop incoming messages before they reach the Raft core, as if the network had lost them. */
export interface MessageFilter {
  admits(message: Message): boolean;
  /** Called when a peer's address refuses connections. */
  onGone(id: bigint): void;
}

/** Receives messages, snapshots, requests and events from the peer network. */
export class MemberPeers implements PeerReceiver {
  /** Handles the requests of optional features, and returns undefined for all others. */
  handler: ((request: PeerRequest) => Promise<PeerResponse> | undefined) | undefined;
  filter: MessageFilter | undefined;
  readonly followUp: SnapshotFollowUp;
  readonly #parts: MemberPeersParts;
  readonly #admits = (message: Message) => this.#isWanted(message) && (this.filter?.admits(message) ?? true);

  constructor(parts: MemberPeersParts) {
    this.#parts = parts;
    this.followUp = new SnapshotFollowUp(parts);
  }

  /** Adds the members as peers and starts the network. */
  start(members: readonly ReadonlyMember[]): void {
    for (const { id, peerUrls } of members) this.#parts.network.addPeer(id, peerUrls);
    this.#parts.network.start(this);
  }

  /** Updates the network's peers after a membership change. `before` is the previous member list. */
  follow(before: readonly ReadonlyMember[]): void {
    const { network, membership, memberId, departures } = this.#parts;
    for (const { id, peerUrls } of membership.members) if (id !== memberId) network.addPeer(id, peerUrls);
    for (const { id } of before) if (membership.member(id) === undefined && id !== memberId) departures.removed(id);
  }

  onMessages(messages: readonly Message[]): void {
    const { raft, fence, witness } = this.#parts;
    const admitted = messages.every(this.#admits) ? messages : messages.filter(this.#admits);
    const passed = witness.filter(fence.filter(admitted));
    this.followUp.received(passed);
    raft.step(passed);
  }

  onSnapshot(
    message: Message,
    content: AsyncIterable<Uint8Array>,
    form?: { readonly isDatabase: boolean },
  ): Promise<void> {
    return this.#parts.snapshots.receive(message, content, form);
  }

  onUnreachable(id: bigint): void {
    this.#parts.raft.reportUnreachable(id);
  }

  onUnsupported(id: bigint): void {
    if (!this.#parts.departures.has(id)) this.#parts.fence.paused(id);
  }

  onGone(id: bigint): void {
    this.filter?.onGone(id);
    this.#parts.earlyElection.gone(id);
  }

  onSnapshotSent(id: bigint, ok: boolean): void {
    this.#parts.snapshots.sent(id);
    this.#parts.raft.reportSnapshot(id, ok);
    if (ok) this.followUp.snapshotSent(id);
  }

  onRequest(request: PeerRequest): Promise<PeerResponse> {
    if (request.method === "POST" && request.path.startsWith(snapshotRequestPrefix)) {
      return Promise.resolve(serveSnapshotRequest(this.#parts, request.path));
    }
    return this.handler?.(request) ?? servePeer(this.#parts, request);
  }

  onRemoved(): void {
    this.#parts.onRemoved();
  }

  isRemoved(id: bigint): boolean {
    return this.#parts.membership.isRemoved(id) && !this.#parts.departures.has(id);
  }

  /**
   * Returns false for writes while those are paused, and for proposals from a sender that is neither in the member list
   * nor departing, such as a member that has joined a clone of this cluster. A real member is never mistaken for one:
   * it forwards proposals only after it has heard from the leader, so the leader has already applied its addition.
   */
  #isWanted(message: Message): boolean {
    const { membership, services, departures } = this.#parts;
    const { type, from, entries } = message;
    const isDeparting = departures.has(from);
    if (isDeparting && !departures.admits(message)) return false;
    if (type !== MessageType.prop && !isForward(type)) return true;

    const isKnown = isDeparting || membership.member(from) !== undefined;
    return isKnown && (services.writePause === undefined || entries.every(isExemptEntry));
  }
}
