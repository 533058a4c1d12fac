/**
 * The server side of the peer protocol: streams, posted messages, snapshots, and probes. All other requests are passed
 * to the member. A refusal that etcd also makes has etcd's status and text. The refusal of a sender or of its Raft
 * message is logged once per member and reason.
 */
import { DecodeError, encodeText } from "@etcd-ts/proto";
import type { Message } from "@etcd-ts/raft";
import { MessageType } from "@etcd-ts/raft";
import { messageOf } from "../lib/as-error.ts";
import { FrameBuffer } from "../lib/frame-buffer.ts";
import type {
  ArrivedRequest,
  Clock,
  LinkResponse,
  Logger,
  PeerEndpoint,
  PeerIdentity,
  PeerReceiver,
  StreamSink,
} from "../ports/index.ts";
import { formatId, parseId, parseUrls } from "../state/membership/index.ts";
import { type Peer, type StreamKind, streamKinds } from "./peer.ts";
import { emptyResponse, incompatibility, refusals, responseHeaders, textResponse } from "./peer-headers.ts";
import type { PeerStats } from "./peer-stats.ts";
import { carriesTree, probeHeaders, snapshotFormat, snapshotFormatHeader } from "./snapshot-sender.ts";
import { decodeMessage, frameBytesMax, StreamFormatError, takeUint64 } from "./stream-codec.ts";

/**
 * The error message for a snapshot whose Raft message does not match the format of its content. The content of such a
 * snapshot is not read.
 */
const unknownForm = "unsupported snapshot format";
/** Maximum number of reasons for rejecting a peer request that are remembered, so that each is logged only once. */
const loggedRefusalsMax = 1_000;

/** Dependencies of the endpoint: the member and its transport, which requests are handed to. */
export interface RaftEndpointParts {
  readonly self: PeerIdentity;
  readonly clock: Clock;
  readonly log: Logger;
  readonly stats: PeerStats;
  peer(id: bigint): Peer | undefined;
  /** Adds a peer with the URLs that it reported itself. */
  learn(id: bigint, urls: readonly string[]): void;
  /**
   * Returns the member's `PeerReceiver`, or undefined before the member has started. Until then, only probes are
   * served.
   */
  receiver(): PeerReceiver | undefined;
}

export class RaftEndpoint implements PeerEndpoint {
  readonly #parts: RaftEndpointParts;
  readonly #logged = new Set<string>();

  constructor(parts: RaftEndpointParts) {
    this.#parts = parts;
  }

  onStream(request: ArrivedRequest): ReturnType<PeerEndpoint["onStream"]> {
    const { self } = this.#parts;
    const found = this.#findStream(request);
    if ("status" in found) return { refusal: found };
    const headers = responseHeaders(self);
    return { headers, attach: (sink: StreamSink) => found.peer.attach(found.kind, sink) };
  }

  async onRequest(request: ArrivedRequest, body: Uint8Array): Promise<LinkResponse> {
    const { self } = this.#parts;
    const receiver = this.#parts.receiver();
    if (request.path === "/raft/probing") {
      const probed = { OK: true, Now: new Date(this.#parts.clock.wallMs()).toISOString() };
      return { status: 200, headers: probeHeaders, body: encodeText(`${JSON.stringify(probed)}\n`) };
    }
    if (receiver === undefined) return textResponse(self, 503, "the member is starting");
    if (request.path === "/raft") return this.#posted(request, { body, receiver });
    if (request.method !== "GET" && request.method !== "POST") return textResponse(self, 405, "Method Not Allowed");
    // Check the cluster ID only for hash requests, where another cluster's hash would look like corruption.
    const clusterId = request.headers["x-etcd-cluster-id"] ?? "";
    if (request.path === "/members/hashkv" && clusterId !== "" && clusterId !== formatId(self.clusterId))
      return this.#refuse(request, { status: 412, text: refusals.clusterId });
    const response = await receiver.onRequest({ method: request.method, path: request.path, body });
    return { ...response, headers: { ...responseHeaders(self), ...response.headers } };
  }

  async onUpload(request: ArrivedRequest, body: AsyncIterable<Uint8Array>): Promise<LinkResponse> {
    const { self, log } = this.#parts;
    const receiver = this.#parts.receiver();
    if (receiver === undefined) return textResponse(self, 503, "the member is starting");
    const problem = incompatibility(request.headers, self);
    if (problem !== undefined) return this.#refuse(request, { status: 412, text: problem });
    this.#addSender(request, receiver);
    try {
      const content = body[Symbol.asyncIterator]();
      const { message, rest } = await readAnnouncement(content);
      const refusal = this.#refuseMessage(message, receiver);
      if (refusal !== undefined) return this.#refuse(request, refusal);
      // Go etcd members send no format header. Their snapshot is a database file and, before 3.8, also a v2 tree inside
      // the Raft message.
      const format = request.headers[snapshotFormatHeader.toLowerCase()];
      const isDatabase = format === undefined;
      if (!isDatabase && (format !== snapshotFormat || carriesTree(message)))
        return this.#refuse(request, { status: 400, text: unknownForm });
      await this.#receive(message, { receiver, content: remaining(rest, content), isDatabase });
      return emptyResponse(self, 204);
    } catch (error) {
      const text = messageOf(error);
      log.warn("failed to receive a database snapshot", { "remote-addr": request.remoteAddress, error: text });
      return textResponse(self, isMalformed(error) ? 400 : 500, `failed to save KV snapshot (${text})`);
    }
  }

  async #receive(
    message: Message,
    {
      receiver,
      content,
      isDatabase,
    }: { receiver: PeerReceiver; content: AsyncIterable<Uint8Array>; isDatabase: boolean },
  ): Promise<void> {
    const { clock, log } = this.#parts;
    const metrics = this.#parts.peer(message.from)?.metrics;
    const fields = {
      "remote-snapshot-sender-id": formatId(message.from),
      "incoming-snapshot-index": message.snapshot?.metadata.index,
    };
    const startedMs = clock.nowMs();
    log.info("receiving database snapshot", fields);
    metrics?.snapshotReceive.inflight.inc();
    try {
      await receiver.onSnapshot(message, content, { isDatabase });
      metrics?.snapshotReceive.success.inc();
      metrics?.snapshotReceive.seconds.observe((clock.nowMs() - startedMs) / 1000);
      log.info("received and saved database snapshot", fields);
    } catch (error) {
      metrics?.snapshotReceive.failures.inc();
      throw error;
    } finally {
      metrics?.snapshotReceive.inflight.dec();
    }
  }

  #findStream(request: ArrivedRequest): { peer: Peer; kind: StreamKind } | LinkResponse {
    const { self } = this.#parts;
    const receiver = this.#parts.receiver();
    if (receiver === undefined) return textResponse(self, 503, "the member is starting");
    const problem = incompatibility(request.headers, self);
    if (problem !== undefined) return this.#refuse(request, { status: 412, text: problem });
    const [, kindText, idText] = /^\/raft\/stream\/([^/]+)\/([^/]+)$/.exec(request.path) ?? [];
    const kind = streamKinds.find((one) => one === kindText);
    if (kind === undefined) return textResponse(self, 404, "invalid path");
    const from = parseId(idText ?? "");
    if (from === undefined) return textResponse(self, 404, "invalid from");
    if (receiver.isRemoved(from)) return this.#refuse(request, { status: 410, text: refusals.removedStream });
    this.#addSender(request, receiver);
    const peer = this.#parts.peer(from);
    if (peer === undefined) return this.#refuse(request, { status: 404, text: refusals.unknownSender });
    if (request.headers["x-raft-to"] !== formatId(self.memberId))
      return this.#refuse(request, { status: 412, text: refusals.wrongTarget });
    peer.heard(request.headers);
    return { peer, kind };
  }

  #posted(request: ArrivedRequest, { body, receiver }: { body: Uint8Array; receiver: PeerReceiver }): LinkResponse {
    const { self } = this.#parts;
    if (request.method !== "POST") return textResponse(self, 405, "Method Not Allowed");
    const problem = incompatibility(request.headers, self);
    if (problem !== undefined) return this.#refuse(request, { status: 412, text: problem });
    this.#addSender(request, receiver);
    const message = decodedOrUndefined(body);
    if (message === undefined) {
      const sender = parseId(request.headers["x-server-from"] ?? "");
      if (sender !== undefined) this.#parts.peer(sender)?.metrics.receivedFailures.inc();
      return this.#refuse(request, { status: 400, text: "error unmarshalling raft message" });
    }
    const refusal = this.#refuseMessage(message, receiver);
    if (refusal !== undefined) return this.#refuse(request, refusal);
    // Reject a snapshot message here: it arrives without its content, but would be applied as if it were complete.
    if (message.type === MessageType.snap)
      return this.#refuse(request, { status: 400, text: "wrong raft message type" });
    const peer = this.#parts.peer(message.from);
    peer?.metrics.receivedBytes.inc(body.length);
    // Identify the peer's release only if it is unknown, because identifying it may need a probe. A peer that restarts
    // is identified again when it opens new streams.
    if (peer?.release === undefined) peer?.heard(request.headers);
    this.#parts.stats.received(message);
    receiver.onMessages([message]);
    return emptyResponse(self, 204);
  }

  /**
   * Adds an unknown sender as a peer. It may have joined while this member was down, and may be the leader by now. This
   * member could not respond to it without its peer URLs.
   */
  #addSender({ headers }: ArrivedRequest, receiver: PeerReceiver): void {
    const id = parseId(headers["x-server-from"] ?? "");
    if (id === undefined || this.#parts.peer(id) !== undefined || receiver.isRemoved(id)) return;
    const urls = parseUrls((headers["x-peerurls"] ?? "").split(","));
    if (!urls.ok) return;
    this.#parts.learn(
      id,
      urls.value.map(({ text }) => text),
    );
  }

  #refuseMessage(message: Message, receiver: PeerReceiver): { status: number; text: string } | undefined {
    if (receiver.isRemoved(message.from)) return { status: 403, text: refusals.removedMessage };
    if (message.to !== this.#parts.self.memberId) return { status: 403, text: refusals.wrongMember };
    return undefined;
  }

  #refuse(request: ArrivedRequest, { status, text }: { status: number; text: string }): LinkResponse {
    const from = request.headers["x-server-from"] ?? "unknown";
    const key = `${from} ${status} ${text}`;
    if (!this.#logged.has(key) && this.#logged.size < loggedRefusalsMax) {
      this.#logged.add(key);
      this.#parts.log.warn("rejected a peer request (logged once)", {
        "remote-peer-id": from,
        "remote-addr": request.remoteAddress,
        "remote-peer-cluster-id": request.headers["x-etcd-cluster-id"] ?? "",
        "remote-peer-server-version": request.headers["x-server-version"] ?? "",
        path: request.path,
        status,
        reason: text,
      });
    }
    return textResponse(this.#parts.self, status, text);
  }
}

function isMalformed(error: unknown): boolean {
  return error instanceof StreamFormatError || error instanceof DecodeError;
}

function decodedOrUndefined(body: Uint8Array): Message | undefined {
  try {
    return decodeMessage(body);
  } catch (error) {
    if (isMalformed(error)) return undefined;
    throw error;
  }
}

/** Reads the Raft message that precedes the snapshot's content. */
async function readAnnouncement(content: AsyncIterator<Uint8Array>): Promise<{ message: Message; rest: Uint8Array }> {
  const buffer = new FrameBuffer();
  let size: number | undefined;
  for (;;) {
    size ??= takeUint64(buffer, frameBytesMax);
    const frame = size === undefined ? undefined : buffer.take(size);
    if (frame !== undefined) {
      const message = decodeMessage(frame);
      if (message.type !== MessageType.snap) throw new StreamFormatError("wrong raft message type");
      return { message, rest: buffer.take(buffer.length)! };
    }
    const { value, done } = await content.next();
    if (done === true) throw new StreamFormatError("the snapshot stream is truncated within its Raft message");
    buffer.push(value);
  }
}

async function* remaining(rest: Uint8Array, content: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array> {
  if (rest.length > 0) yield rest;
  for (;;) {
    const { value, done } = await content.next();
    if (done === true) return;
    yield value;
  }
}
