/**
 * The Range call. A short range is served immediately. A longer one is read in slices at a fixed revision, so that it
 * delays neither writes nor heartbeats. Stored bytes are copied into the response without re-encoding.
 */
import { etcdError, grpcCodes, RangeRequest, raw, services } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { checkRange, type Failure, isFailure, type RangeCursor, type RangeResult } from "../../mvcc/index.ts";
import { failCall, guard } from "./fail-call.ts";
import { fieldBytes, readKvs } from "./kvs-field.ts";
import type { LongRead, LongReads } from "./long-reads.ts";
import type { V3Router } from "./unary.ts";
import { isOf34, type V3Member } from "./v3-member.ts";

const { RangeResponseRaw } = raw;
/** Budget of the first slice: bytes of records, and keys visited. */
const firstSlice = { bytesMax: 1024 * 1024, keysMax: 2048 } as const;
/** Budget of each later slice: about a millisecond of work. */
const slice = { bytesMax: 512 * 1024, keysMax: 512 } as const;
/** Budget of a slice while sending: about what the connection buffers before it applies backpressure. */
const piece = { bytesMax: 64 * 1024, keysMax: 512 } as const;
/** Responses up to this size are sent in one piece. */
const wholeBytesMax = 1024 * 1024;
/** Largest message that Go's gRPC lets a server send or a client receive. */
const messageBytesMax = 2 ** 31 - 1;

/** Registers the Range call of the KV service. */
export function registerRange(router: V3Router, { member, reads }: { member: V3Member; reads: LongReads }): void {
  const lenientSort = isOf34(member);
  router.gate.unary(services.KV.Range.path, (call) => {
    const request = RangeRequest.decode(call.message);
    const refusal = checkRange(request, { lenientSort });
    if (refusal !== undefined) throw etcdError(refusal.error);
    range({ router, member, reads, call }, request);
  });
}

interface RangeCall {
  readonly router: V3Router;
  readonly member: V3Member;
  readonly reads: LongReads;
  readonly call: UnaryCall;
}

function range(from: RangeCall, request: RangeRequest): void {
  if (request.serializable) return read(from, request);
  from.member.linearizableRead((error) => {
    if (error === undefined) guard(from.router, from.call, () => read(from, request));
    else failCall(from.router, from.call, error);
  });
}

function read(from: RangeCall, request: RangeRequest): void {
  const { store } = from.member;
  from.router.callers.mustRead(from.call, request);
  if (request.rangeEnd.length === 0) return respond(from, unwrap(store.range(request)));
  const cursor = unwrap(store.openRange(request));
  const kvs = cursor.next(firstSlice);
  const { headerRevision: revision, more, count } = cursor;
  if (cursor.done) respond(from, { revision, kvs, more, count });
  else if (from.call.cancelled) cursor.close();
  else {
    const fail = (error: unknown) => failCall(from.router, from.call, error);
    from.call.onCancel(from.reads.run(longRange(from, request, { cursor, kvs }), fail));
  }
}

function respond({ member, call }: RangeCall, { revision, kvs, more, count }: RangeResult): void {
  const response = { header: member.header(revision), kvs, more, count };
  call.replyWith(RangeResponseRaw.sizeOf(response), (buffer, offset) =>
    RangeResponseRaw.encodeInto(response, buffer, offset),
  );
}

function unwrap<T extends object>(outcome: T | Failure): T {
  if (isFailure(outcome)) throw etcdError((outcome as Failure).error);
  return outcome as T;
}

/**
 * Serves a range that is too long for one slice. A response of up to `wholeBytesMax` is collected and sent in one
 * piece. A larger one takes two passes, because gRPC sends a message's length first: one pass to sum the sizes, and one
 * to send with backpressure.
 *
 * The cursor pins the revision for both passes, so compaction and later writes do not affect the result. About 1 MiB of
 * the response is buffered at most, whatever its size.
 */
function* longRange(
  from: RangeCall,
  request: RangeRequest,
  begun: { readonly cursor: RangeCursor; readonly kvs: Uint8Array[] },
): LongRead {
  const { member, reads, call } = from;
  const { kvs } = begun;
  let { cursor } = begun;
  try {
    if (reads.reading.hasRoom) yield reads.reading;
    else {
      // A queued range holds no cursor or data; it is read again from the start once it gets a slot.
      cursor.close();
      kvs.length = 0;
      yield reads.reading;
      cursor = unwrap(member.store.openRange(request));
    }
    let kvsBytes = kvs.reduce((sum, kv) => sum + fieldBytes(kv.length), 0);
    while (!cursor.done && kvsBytes <= wholeBytesMax) {
      for (const kv of cursor.next(slice)) {
        kvs.push(kv);
        kvsBytes += fieldBytes(kv.length);
      }
      if (!cursor.done) yield;
    }
    const { headerRevision: revision } = cursor;
    if (cursor.done) return respond(from, { revision, kvs, more: cursor.more, count: cursor.count });

    kvs.length = 0;
    kvsBytes = 0;
    for (cursor.rewind(); !cursor.done; ) {
      cursor.visit(slice, (kv) => {
        kvsBytes += fieldBytes(kv.length);
      });
      if (!cursor.done) yield;
    }
    yield reads.sending;
    const header = member.header(revision);
    const { more, count } = cursor;
    const sizeBytes = kvsBytes + RangeResponseRaw.sizeOf({ header, kvs, more, count });
    if (sizeBytes > messageBytesMax) {
      const message = `grpc: trying to send message larger than max (${sizeBytes} vs. ${messageBytesMax})`;
      return call.fail({ code: grpcCodes.resourceExhausted, message });
    }
    const pieces = call.replyInPieces(sizeBytes);
    // Concatenated protobuf encodings decode as one merged message.
    pieces.write(RangeResponseRaw.encode({ header, kvs, more: false, count: 0 }));
    for (cursor.rewind(); !cursor.done; ) {
      const hasRoom = pieces.write(readKvs(cursor, piece));
      if (!cursor.done) yield hasRoom ? undefined : pieces;
    }
    pieces.write(RangeResponseRaw.encode({ header: undefined, kvs, more, count }));
    // A no-op if all announced bytes were written.
    pieces.abort();
  } finally {
    cursor.close();
  }
}
