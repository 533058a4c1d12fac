/**
 * Sends one Raft snapshot as a POST request: the framed Raft message, followed by the streamed content. If the message
 * carries the v2 tree, the content is etcd's database file. Otherwise the content is in the etcd-ts format, which a
 * header declares. That format is sent only to members that advertise it when probed: a Go etcd member would replace
 * its store with such content, and could then neither continue nor restart.
 */
import type { Message } from "@etcd-ts/raft";
import { messageOf } from "../lib/as-error.ts";
import type { Clock, Logger, PeerConnector, PeerIdentity } from "../ports/index.ts";
import { formatId } from "../state/membership/index.ts";
import { requestHeaders, textOf } from "./peer-headers.ts";
import type { PeerMetrics } from "./peer-metrics.ts";
import { encodeFrame } from "./stream-codec.ts";
import type { UrlPicker } from "./url-picker.ts";

/**
 * The HTTP header that names the format of a snapshot's content, which follows the Raft message in the request body.
 */
export const snapshotFormatHeader = "X-Etcd-Snapshot-Format";
/**
 * The value of `snapshotFormatHeader` for a stream of the backend's key-value pairs: see
 * `member/snapshot/store-content.ts`.
 */
export const snapshotFormat = "store-pairs-1";
/** Additional headers of the response to a probe. */
export const probeHeaders = { "Content-Type": "application/json", [snapshotFormatHeader]: snapshotFormat } as const;
const probeTimeoutMs = 4_000;
/** How long the receiver may take after the last byte to make the snapshot durable. */
const responseTimeoutMs = 120_000;

/** The destination of a snapshot, and the metrics for its transfer. */
export interface SnapshotSenderParts {
  readonly self: PeerIdentity;
  readonly connector: PeerConnector;
  readonly clock: Clock;
  readonly log: Logger;
  readonly urls: UrlPicker;
  readonly metrics: PeerMetrics;
}

/** Sends a snapshot, and resolves with whether the peer received it. Never rejects. */
export async function sendSnapshot(
  parts: SnapshotSenderParts,
  message: Message,
  content: AsyncIterable<Uint8Array>,
): Promise<boolean> {
  const { clock, log, metrics } = parts;
  const fields = { "snapshot-index": message.snapshot?.metadata.index, "remote-peer-id": formatId(message.to) };
  const startedMs = clock.nowMs();
  log.info("sending database snapshot", fields);
  metrics.snapshotSend.inflight.inc();
  const problem = await post(parts, message, content);
  metrics.snapshotSend.inflight.dec();
  if (problem !== undefined) {
    metrics.snapshotSend.failures.inc();
    log.warn("failed to send database snapshot", { ...fields, error: problem });
    return false;
  }
  metrics.snapshotSend.success.inc();
  metrics.snapshotSend.seconds.observe((clock.nowMs() - startedMs) / 1000);
  log.info("sent database snapshot", fields);
  return true;
}

/** Checks whether a peer supports this server's own snapshot format. Rejects if it does not respond. */
export async function takesPairs({
  connector,
  urls,
}: Pick<SnapshotSenderParts, "connector" | "urls">): Promise<boolean> {
  const url = urls.current;
  if (url === undefined) throw new Error("no address");
  const request = { method: "GET", path: "/raft/probing", headers: {}, body: new Uint8Array(0) } as const;
  try {
    const { status, headers } = await connector.request(url, { ...request, timeoutMs: probeTimeoutMs });
    if (status === 200) return headers[snapshotFormatHeader.toLowerCase()] === snapshotFormat;
    throw new Error(`the snapshot format probe failed with status ${status}`);
  } catch (error) {
    urls.failed(url);
    throw error;
  }
}

async function post(
  { self, connector, urls, metrics }: SnapshotSenderParts,
  message: Message,
  content: AsyncIterable<Uint8Array>,
): Promise<string | undefined> {
  const url = urls.current;
  if (url === undefined) return "no address";
  const headers = {
    ...requestHeaders(self),
    "Content-Type": "application/octet-stream",
    ...(carriesTree(message) ? {} : { [snapshotFormatHeader]: snapshotFormat }),
  };
  const body = counted(message, content, (bytes) => metrics.sentBytes.inc(bytes));
  try {
    const response = await connector.request(url, {
      method: "POST",
      path: "/raft/snapshot",
      headers,
      body,
      timeoutMs: responseTimeoutMs,
    });
    return response.status === 204 ? undefined : `rejected with status ${response.status}: ${textOf(response)}`;
  } catch (error) {
    urls.failed(url);
    return messageOf(error);
  }
}

/**
 * Returns whether a message carries a v2 tree, in which case etcd's database file follows instead of key-value pairs.
 */
export function carriesTree({ snapshot }: Message): boolean {
  return snapshot !== undefined && snapshot.data.length > 0;
}

async function* counted(
  message: Message,
  content: AsyncIterable<Uint8Array>,
  onBytes: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  const frame = encodeFrame(message);
  onBytes(frame.length);
  yield frame;
  for await (const piece of content) {
    onBytes(piece.length);
    yield piece;
  }
}
