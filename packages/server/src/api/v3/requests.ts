/**
 * Request IDs in the v3 API (docs/failover.md): the Requests service, an extension to etcd's API, and the metadata of
 * the writes that carry an ID.
 */
import { etcdError, requestMetadata } from "@etcd-ts/proto";
import { Metadata, type UnaryCall } from "@etcd-ts/wire";
import {
  type ClientRequestId,
  encodeRequestId,
  type FieldWithId,
  FinalError,
  type LogPosition,
  positionMax,
} from "../../member/index.ts";
import type { CallPeer } from "./caller.ts";
import { failCall, statusOf } from "./fail-call.ts";
import { type Handlers, type OpenRouter, unary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** A position as clients see it: the cluster ID in hexadecimal, the log index and the revision. */
const positionPattern = /^([0-9a-f]{1,16})-(\d{1,15})-(\d{1,15})$/;
const finalTrailers = Metadata.of([[requestMetadata.outcome, "final"]]).seal();

interface ClientPosition extends LogPosition {
  readonly text: string;
  readonly clusterId: bigint;
}

/** The position that was parsed last. A client sends the same one with many writes. */
let lastPosition: ClientPosition | undefined;

/** Returns the handlers of the Requests service. */
export function requestsHandlers(member: V3Member): Handlers<"Requests"> {
  return {
    Position: unary((_request, reply) => {
      if (!member.requests.supportsRequestIds) return reply(etcdError("requestIdUnsupported"));

      // A restore can bump the revision beyond what a position holds. Clients then write without IDs.
      const { index, revision } = member.local.idHistory.position;
      if (revision > positionMax) return reply(etcdError("requestIdUnsupported"));

      reply(undefined, { position: `${member.clusterId.toString(16)}-${index}-${revision}` });
    }),
  };
}

/** Returns the name of a write, or undefined if it carries no request ID. Throws if its metadata cannot be used. */
export function nameOf(member: V3Member, call: UnaryCall, field: FieldWithId): ClientRequestId | undefined {
  const { metadata, message } = call;
  const id = metadata.get(requestMetadata.id);
  const positionText = metadata.get(requestMetadata.position);
  // A Lock or Election call passes its metadata on to several writes, which cannot share an ID.
  if ((id ?? positionText) === undefined || (call.peer as CallPeer).isNested === true) return undefined;

  const position = parsePosition(positionText ?? "");
  const name = encodeRequestId({ id: id ?? "", position, field, message });
  if (name === undefined) throw invalid(`${requestMetadata.id} must be a UUID or 32 hexadecimal digits`);

  if (position.clusterId !== member.clusterId) throw etcdError("requestIdTooOld");
  return name;
}

/** Throws if the backend quota has no room for a write. A write that is already applied needs none. */
export function mustFit(member: V3Member, costBytes: number, name: ClientRequestId | undefined): void {
  if (member.admits(costBytes)) return;
  if (name === undefined || !member.local.idHistory.has(name)) throw etcdError("noSpace");
}

/** Fails a write. If the error is the result of a request with an ID, a trailer says so. */
export function failWrite(router: Pick<OpenRouter, "log">, call: UnaryCall, error: unknown): void {
  if (error instanceof FinalError) call.fail({ ...statusOf(error.cause), metadata: finalTrailers });
  else failCall(router, call, error);
}

function parsePosition(text: string): ClientPosition {
  if (lastPosition?.text === text) return lastPosition;

  const [, cluster, index, revision] = positionPattern.exec(text) ?? [];
  if (cluster === undefined || Math.max(Number(index), Number(revision)) > positionMax) {
    throw invalid(`${requestMetadata.position} must be a position that Requests.Position has returned`);
  }

  lastPosition = { text, clusterId: BigInt(`0x${cluster}`), index: Number(index), revision: Number(revision) };
  return lastPosition;
}

function invalid(detail: string): Error {
  return etcdError("requestIdInvalid", { detail });
}
