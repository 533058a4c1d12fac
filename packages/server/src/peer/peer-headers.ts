/**
 * The headers by which members identify themselves, and the checks for whether two may communicate: same cluster, and
 * compatible versions. Texts and status codes are etcd's, because Go members act on them.
 */

import { decodeText, encodeText } from "@etcd-ts/proto";
import { extensionKinds } from "../features/index.ts";
import { compareMinor } from "../lib/compare-minor.ts";
import {
  type LinkHeaders,
  type LinkResponse,
  type PeerIdentity,
  type PeerRelease,
  releaseHeader,
} from "../ports/index.ts";
import { recoveryKind } from "../state/apply/index.ts";
import { formatId, parseId } from "../state/membership/index.ts";

/** The oldest cluster version that a member of this release works with, as etcd reports it. */
export const minClusterVersion = "3.0.0";
/** The version assumed for a member that does not send one. */
const oldestVersion = "2.0.0";

/** The header that lists the kinds of extension requests that a member can apply. */
const extensionsHeader = "x-server-extensions";
/** The header that a member sends if it supports forwarded proposals with sequence numbers (ADR 0035). */
const forwardsHeader = "x-server-forwards";
/** The header that a member sends if it checks the request IDs of clients (ADR 0037). */
const requestIdsHeader = "x-server-request-ids";
const ownExtensions = { [extensionsHeader]: extensionKinds.join(","), [forwardsHeader]: "1", [requestIdsHeader]: "1" };

/** Error messages that Go members match on, so they must not change. */
export const refusals = {
  clusterId: "cluster ID mismatch",
  version: "incompatible version",
  removedStream: "removed member",
  removedMessage: "cannot process message from removed member",
  wrongMember: "cannot process message to mismatch member",
  unknownSender: "error sender not found",
  wrongTarget: "to field mismatch",
} as const;

/** Why a member does not work with a peer of an old release. */
export const outdatedRelease =
  "a member runs an etcd-ts older than 1.6: upgrade all members to 1.6 first, or stop all and upgrade them together";

/** Returns the headers of a request to another member. */
export function requestHeaders(self: PeerIdentity): Record<string, string> {
  return {
    "X-Server-Version": self.version,
    [releaseHeader]: self.version,
    ...ownExtensions,
    "X-Min-Cluster-Version": minClusterVersion,
    "X-Etcd-Cluster-ID": formatId(self.clusterId),
    "X-PeerURLs": self.advertisePeerUrls.join(","),
    ...senderHeaders(self),
  };
}

/** Returns the headers of every response except that to a probe. */
export function responseHeaders(self: PeerIdentity): Record<string, string> {
  const version = { "X-Server-Version": self.version, [releaseHeader]: self.version };
  return { "X-Etcd-Cluster-ID": formatId(self.clusterId), ...version, ...ownExtensions, ...senderHeaders(self) };
}

function senderHeaders(self: PeerIdentity): Record<string, string> {
  const headers = { "X-Server-From": formatId(self.memberId) };
  for (const guard of self.guards ?? []) Object.assign(headers, guard.headers());
  return headers;
}

/**
 * Returns the first reason for which a peer is rejected: by its age, or by one of `self.guards`. `dialedId` is the
 * peer's ID if `headers` name no sender.
 */
export function guardRefusal(
  headers: LinkHeaders,
  self: PeerIdentity,
  { dialedId }: { dialedId?: bigint } = {},
): string | undefined {
  const peerId = parseId(headers["x-server-from"] ?? "") ?? dialedId;
  if (peerId === undefined || headers["x-etcd-cluster-id"] !== formatId(self.clusterId)) return undefined;

  const release = releaseIn(headers);
  if (release?.isOurs && release.extensions?.includes(recoveryKind) !== true) return outdatedRelease;

  for (const guard of self.guards ?? []) {
    const refusal = guard.refusal(peerId, headers);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/** Reads a member's release from request or response headers; undefined if they do not name one. */
export function releaseIn(headers: LinkHeaders): PeerRelease | undefined {
  const ours = headers[releaseHeader];
  const extensions = headers[extensionsHeader]?.split(",");
  const forwards = headers[forwardsHeader] !== undefined && ({ acceptsForwards: true } as const);
  const requestIds = headers[requestIdsHeader] !== undefined && ({ checksRequestIds: true } as const);
  if (ours !== undefined) {
    return { version: ours, isOurs: true, ...(extensions && { extensions }), ...forwards, ...requestIds };
  }

  const version = headers["x-server-version"];
  return version === undefined ? undefined : { version, isOurs: false };
}

/** Returns why a request is rejected with status 412; undefined if the two members are compatible. */
export function incompatibility(headers: LinkHeaders, self: PeerIdentity): string | undefined {
  const remoteVersion = headers["x-server-version"] ?? oldestVersion;
  const remoteMinimum = headers["x-min-cluster-version"] ?? oldestVersion;
  if (compareMinor(remoteVersion, minClusterVersion) < 0) return refusals.version;
  if (compareMinor(remoteMinimum, self.version) > 0) return refusals.version;
  return headers["x-etcd-cluster-id"] === formatId(self.clusterId) ? guardRefusal(headers, self) : refusals.clusterId;
}

/** Returns a plain text response, with the trailing newline that Go adds. */
export function textResponse(self: PeerIdentity, status: number, text: string): LinkResponse {
  const headers = { ...responseHeaders(self), "Content-Type": "text/plain; charset=utf-8" };
  return { status, headers, body: encodeText(`${text}\n`) };
}

/** Returns a response with the standard headers and no body. */
export function emptyResponse(self: PeerIdentity, status: number): LinkResponse {
  return { status, headers: responseHeaders(self), body: new Uint8Array(0) };
}

/** Returns the text of a response, without its trailing newline. */
export function textOf({ body }: LinkResponse): string {
  return decodeText(body).replace(/\n$/, "");
}
