/**
 * A member's network to its peers: best-effort Raft messages, one-off requests and streamed snapshots. It may do
 * anything that Raft tolerates: lose, delay, duplicate or reorder messages, and lose or regain members. It must never
 * forge a message, alter one, or deliver one to the wrong member.
 *
 * An implementation has a bounded queue per peer. On overflow it drops messages and calls `onUnreachable`.
 */
import type { Message } from "@etcd-ts/raft";

/**
 * A one-off request to another member, for one of the paths that etcd's peer listeners serve (`/version`, `/leases`,
 * …).
 */
export interface PeerRequest {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly body: Uint8Array;
  /**
   * The IP address to connect to, instead of the first address that the URL's host resolves to. TLS still verifies the
   * host name.
   */
  readonly address?: string | undefined;
}

/** The response to a `PeerRequest`. Header names are lowercase; only `x-etcd-cluster-id` is guaranteed. */
export interface PeerResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array;
}

/**
 * The member's callbacks for its network, implemented in `member/cluster/member-peers.ts`. They are called one at a
 * time, and never synchronously from a method of the network.
 */
export interface PeerReceiver {
  /** Receives a batch of messages. Bytes fields may be views into a network buffer that is never overwritten. */
  onMessages(messages: readonly Message[]): void;
  /**
   * Receives a snapshot message and its content, which is read as fast as it can be stored. Resolves once the snapshot
   * is durable; a rejection makes the sender report a failure. The content is etcd's database file if the message has
   * data or `isDatabase` is set (etcd 3.8 sends no data), and otherwise the key-value pairs of a backend.
   */
  onSnapshot(
    message: Message,
    content: AsyncIterable<Uint8Array>,
    form?: { readonly isDatabase: boolean },
  ): Promise<void>;
  /** Reports that messages to this peer are being dropped. */
  onUnreachable(id: bigint): void;
  /**
   * Reports that the peer's process has probably exited, because the peer refuses new connections and has no open ones.
   * It is called repeatedly for as long as this remains true.
   */
  onGone(id: bigint): void;
  /** Reports that entries for a peer were dropped, because it cannot apply an extension request among them. */
  onUnsupported?(id: bigint): void;
  /** Reports the outcome of a snapshot transfer. Must be called for every `sendSnapshot`. */
  onSnapshotSent(id: bigint, ok: boolean): void;
  /** Handles a one-off request from another member. */
  onRequest(request: PeerRequest): Promise<PeerResponse>;
  /** Called when a peer reports that this member was permanently removed from the cluster. */
  onRemoved(): void;
  /** Returns whether a member was removed from the cluster, in which case the network rejects its messages. */
  isRemoved(id: bigint): boolean;
}

/** The IDs, version and URLs that identify a member to its peers. Fixed before the first peer connection. */
export interface PeerIdentity {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** The version that the member reports to its peers, such as `3.7.1`. */
  readonly version: string;
  /** The URLs at which peers reach the member. */
  readonly advertisePeerUrls: readonly string[];
  readonly guards?: readonly PeerGuard[];
}

/**
 * Adds identity headers to a member's peer traffic, and checks the identity headers that peers send. Go etcd and
 * earlier releases send no such headers.
 */
export interface PeerGuard {
  /** Returns the HTTP headers to send with every peer request and response. Their names are lowercase. */
  headers(): Readonly<Record<string, string>>;
  /**
   * Returns the reason why this member must not exchange Raft messages with a peer process of the same cluster, or
   * undefined if it may. `headers` are the headers of an incoming request, or of any response to a stream request. If a
   * refused peer reports that this member was removed, the report is ignored.
   */
  refusal(peerId: bigint, headers: PeerResponse["headers"]): string | undefined;
  /**
   * Returns true if a response with these headers, which says that this member was removed, must be ignored even though
   * `refusal` accepts its sender.
   */
  doubtsRemoval?(headers: PeerResponse["headers"]): boolean;
}

/**
 * Header with the actual release of an etcd-ts member. `X-Server-Version` may carry a different version, which the
 * member emulates.
 */
export const releaseHeader = "x-server-release";

/** The release and the implementation that a peer runs. */
export interface PeerRelease {
  /** The version that the peer reports, such as `3.6.5`. */
  readonly version: string;
  /** Whether the peer runs etcd-ts instead of Go etcd. Such a peer has a v2 store, and reads every form of an entry. */
  readonly isOurs: boolean;
  /**
   * The kinds of extension requests that the peer can apply (`state/apply/extension.ts`); absent if it advertises none.
   */
  readonly extensions?: readonly string[];
  /** Set if the peer supports numbered forwards (`forward-types.ts`). */
  readonly acceptsForwards?: true;
  /** Set if the peer, as a leader, checks the request IDs of clients (ADR 0037). */
  readonly checksRequestIds?: true;
}

/** Sends requests by URL, including to members that are not peers yet. */
export interface PeerClient {
  /** Resolves with the response, whatever its status; rejects if none arrives in time. */
  ask(url: string, request: PeerRequest): Promise<PeerResponse>;
  /** Returns the IP addresses of a URL's host; none if the lookup fails. */
  resolve?(url: string): Promise<readonly string[]>;
}

/** The network of one member: `peer/peer-transport.ts`, or a fake. */
export interface PeerNetwork extends PeerClient {
  /** Starts delivering incoming messages to `receiver`. Call it only once. Peers may be added before this call. */
  start(receiver: PeerReceiver): void;
  /**
   * Sends a message to the peer `message.to`, no later than the end of the event loop turn. It never blocks, and may
   * drop the message.
   */
  send(message: Message): void;
  /** Sends the queued messages now, without waiting for the end of the turn. */
  flush(): void;
  /**
   * Checks whether a member accepts a snapshot in the form of key-value pairs, as etcd-ts members do. A Go etcd member
   * would replace its database file with such a snapshot, and never start again. Rejects if the member does not
   * respond.
   */
  takesPairs(id: bigint): Promise<boolean>;
  /**
   * Sends a snapshot separately from other messages, and reports the outcome through `onSnapshotSent`. The content is
   * key-value pairs, or etcd's database file if the message's snapshot has data (the v2 tree).
   */
  sendSnapshot(message: Message, content: AsyncIterable<Uint8Array>): void;
  /** Adds a peer, or updates the URLs of an existing one. */
  addPeer(id: bigint, urls: readonly string[]): void;
  /** Removes a peer, closes its connections and drops its queued messages. */
  removePeer(id: bigint): void;
  /** Sends a request to a peer, trying its URLs in order. Rejects if the peer is unknown or no URL responds. */
  request(id: bigint, request: PeerRequest): Promise<PeerResponse>;
  /** Returns the `Clock.nowMs` time since which the peer has been connected, or undefined if it is not. */
  activeSinceMs(id: bigint): number | undefined;
  /**
   * Returns the last measured round-trip time to a peer, or undefined if there is none yet. Absent if the network does
   * not measure it.
   */
  roundTripMs?(id: bigint): number | undefined;
  /**
   * Returns the release that a peer reported on its last connection, in either direction; undefined before the first.
   */
  releaseOf(id: bigint): PeerRelease | undefined;
  /** Closes all connections; nothing is delivered afterwards. */
  close(): Promise<void>;
}
