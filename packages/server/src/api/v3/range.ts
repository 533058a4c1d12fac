/**
 * The Range call. A short range is served immediately. A longer one is read in slices at a fixed revision, so that it
 * delays neither writes nor heartbeats. Stored bytes are copied into the response without re-encoding. If the call is
 * on an I/O thread, that thread reads the records which are not in memory.
 */
import { etcdError, grpcCodes, RangeRequest, raw } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import type { LocatedRecord, MaybeThreaded, RemoteKvs } from "../../ports/index.ts";
import { checkRange, type Failure, isFailure, type RangeCursor, type RangeResult } from "../../state/mvcc/index.ts";
import { CompactionDeadline, compactionWaitMs } from "./compaction-deadline.ts";
import { failCall, guard } from "./fail-call.ts";
import { bufferBytesMax, KvsBuffer, KvsMemory } from "./kvs-buffer.ts";
import { envelopeOf, messageBytesMax, readKvs } from "./kvs-field.ts";
import type { LongRead, LongReads, Writable } from "./long-reads.ts";
import { type Handlers, undecoded, type V3Router } from "./unary.ts";
import { isOf34, type V3Member } from "./v3-member.ts";

const { RangeResponseRaw } = raw;
/** Maximum bytes of records and number of keys that a range reads before it first yields. */
const firstSlice = { bytesMax: 512 * 1024, keysMax: 2048 } as const;
/**
 * Maximum bytes and keys that a long range reads between two yields, after its first batch. This is a fraction of a
 * millisecond of work.
 */
const slice = { bytesMax: 256 * 1024, keysMax: 512 } as const;
/**
 * Maximum bytes and keys read per piece of a response that is being sent: about what a connection buffers before
 * backpressure.
 */
const piece = { bytesMax: 128 * 1024, keysMax: 512 } as const;
/** Maximum bytes and number of records that are passed to an I/O thread at one time. */
const batch = { bytesMax: 4 * 1024 * 1024, keysMax: 1024 } as const;
/**
 * Number of records that a range longer than one batch samples first, to estimate whether an I/O thread can buffer the
 * whole range.
 */
const sampleKeys = 32;
/**
 * Maximum size in bytes of a single key-value that is sent at once, without waiting for its connection's turn in the
 * scheduler.
 */
const unqueuedBytesMax = 16 * 1024;

/** Returns the handler of KV.Range. */
export function rangeHandler(
  router: V3Router,
  { member, reads }: { member: V3Member; reads: LongReads },
): Handlers<"KV">["Range"] {
  const lenientSort = isOf34(member);
  const memory = new KvsMemory(reads.memory?.budgets.responseBytes);
  return undecoded((call) => {
    const request = RangeRequest.decode(call.message);
    const refusal = checkRange(request, { lenientSort });
    if (refusal !== undefined) throw etcdError(refusal.error);
    range({ router, member, reads, memory, call }, request);
  });
}

interface RangeCall {
  readonly router: V3Router;
  readonly member: V3Member;
  readonly reads: LongReads;
  readonly memory: KvsMemory;
  readonly call: UnaryCall & MaybeThreaded;
}

function range(from: RangeCall, request: RangeRequest): void {
  if (request.serializable) return read(from, request);
  from.member.linearizableRead((error) => {
    if (error === undefined) guard(from.router, from.call, () => read(from, request));
    else failCall(from.router, from.call, error);
  });
}

function read(from: RangeCall, request: RangeRequest): void {
  const { router, member, reads, call } = from;
  router.callers.mustRead(call, request);
  if (request.rangeEnd.length > 0) return reads.serve(call, () => readInterval(from, request), failureOf(from));
  const found = unwrap(member.store.range(request));
  if ((found.kvs[0]?.length ?? 0) <= unqueuedBytesMax) return respond(from, found);
  // The value is large, so queue the call and read the key again when its connection is served. A queued call then
  // holds no value in memory.
  const respondNow = () => respond(from, unwrap(member.store.rangeAt(member.store.currentRevision, request)));
  reads.serve(call, respondNow, failureOf(from));
}

function failureOf({ router, call }: RangeCall): (error: unknown) => void {
  return (error) => failCall(router, call, error);
}

function readInterval(from: RangeCall, request: RangeRequest): void {
  const begun: OpenRange = { cursor: unwrap(from.member.store.openRange(request)), kvs: new KvsBuffer(from.memory) };
  const { cursor, kvs } = begun;
  let isHandedOver = false;
  try {
    if (cursor.isLocatable && from.call.remoteKvs !== undefined) {
      const located = cursor.locate(firstSlice);
      if (cursor.done && located.every((one) => one instanceof Uint8Array)) located.forEach(kvs.add);
      else begun.located = located;
    } else cursor.visit(firstSlice, kvs.add);

    if (cursor.done && kvs.isSmall && begun.located === undefined) return respondWhole(from, begun);
    if (from.call.cancelled) return;

    isHandedOver = true;
    from.call.onCancel(from.reads.run(longRange(from, request, begun), failureOf(from), from.call));
  } finally {
    if (!isHandedOver) close(begun);
  }
}

/** A range that is being read, and the key-values that it has yielded so far. */
interface OpenRange {
  cursor: RangeCursor;
  kvs: KvsBuffer;
  /**
   * The records of the first slice, from `cursor.locate`. Set only if an I/O thread, not this thread, is to collect the
   * key-values.
   */
  located?: LocatedRecord[];
}

function close({ cursor, kvs }: OpenRange): void {
  cursor.close();
  kvs.discard();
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

/** Sends a completely buffered range as one message. */
function respondWhole({ member, call }: RangeCall, { cursor, kvs }: OpenRange): void {
  const [head, tail] = envelopeOf(member.header(cursor.headerRevision), cursor);
  call.replyWith(head.length + kvs.sizeBytes + tail.length, (buffer, offset) => {
    buffer.set(head, offset);
    buffer.set(tail, kvs.copyTo(buffer, offset + head.length));
  });
}

/**
 * Serves a range that is too long for one slice. gRPC sends a message's length first, so all key-values are read before
 * any is sent. If the buffer has room for them (see `kvs-buffer.ts`), that is the only pass. If not, the first pass
 * sums their sizes, and a second reads them again as the client takes them.
 *
 * The cursor pins the revision for both passes, so compaction and later writes do not affect the result.
 */
function* longRange(from: RangeCall, request: RangeRequest, range: OpenRange): LongRead {
  const { member, reads, memory } = from;
  try {
    if (reads.reading.hasRoom && reads.memory?.hasRoomFor("large") !== false) yield reads.reading;
    else {
      // Close the range, so that it holds no cursor or data while it is queued. It is read again from the start once it
      // gets a slot.
      close(range);
      yield reads.reading;
      range.cursor = unwrap(member.store.openRange(request));
      range.kvs = new KvsBuffer(memory);
      range.located &&= [];
    }

    const { cursor, kvs } = range;
    if (range.located !== undefined) {
      const sizeBytes = yield* collectOnThread(from.call.remoteKvs!, range);
      if (sizeBytes !== undefined) return respondFromThread(from, { cursor, sizeBytes });
      cursor.rewind();
    }

    while (!cursor.done) {
      cursor.visit(slice, kvs.add);
      if (!cursor.done) yield;
    }

    if (kvs.isSmall) return respondWhole(from, range);
    if (kvs.isComplete) cursor.close();
    yield reads.sending;
    yield* respondInPieces(from, range);
  } finally {
    close(range);
  }
}

/**
 * Makes the call's I/O thread collect a range. Returns the range's encoded size, or undefined if this thread must read
 * it instead.
 */
function* collectOnThread(
  remote: RemoteKvs,
  range: OpenRange,
): Generator<Writable | undefined, number | undefined, void> {
  const { cursor } = range;
  const pending = range.located!;
  let sizeBytes = 0;
  let sentCount = 0;
  while (pending.length > 0 || !cursor.done) {
    const isSample = sentCount === 0 && cursor.expectedCount > batch.keysMax;
    if (!isSample || pending.length === 0) pending.push(...cursor.locate(batch));

    if (pending.length === 0) {
      yield;
      continue;
    }

    const located = pending.splice(0, isSample ? sampleKeys : pending.length);
    const appended = yield* appendOnThread(remote, cursor, located);
    sentCount += located.length;
    if (appended === undefined || (appended / sentCount) * cursor.expectedCount > 2 * bufferBytesMax) return undefined;
    sizeBytes = appended;
  }

  return sizeBytes;
}

/** Calls `RemoteKvs.append` and waits for its result, keeping the store's file open until then. */
function* appendOnThread(
  remote: RemoteKvs,
  cursor: RangeCursor,
  located: readonly LocatedRecord[],
): Generator<Writable, number | undefined, void> {
  const shared = located.every((one) => one instanceof Uint8Array) ? undefined : cursor.share();
  let sizeBytes: number | undefined;
  const append = (resume: () => void) =>
    remote.append(located, shared?.file ?? "", (result) => {
      sizeBytes = result;
      resume();
    });

  try {
    yield { onWritable: append };
  } finally {
    shared?.close();
  }

  return sizeBytes;
}

function respondFromThread(
  { member, reads, call }: RangeCall,
  { cursor, sizeBytes }: { cursor: RangeCursor; sizeBytes: number },
): void {
  const [head, tail] = envelopeOf(member.header(cursor.headerRevision), cursor);
  const pieces = call.replyInPieces(head.length + sizeBytes + tail.length);
  pieces.write(head);
  reads.handedOver(sizeBytes);
  call.remoteKvs!.send();
  pieces.write(tail);
}

/** Sends a range that was read to its end, with backpressure. */
function* respondInPieces({ member, reads, call }: RangeCall, range: OpenRange): LongRead {
  const [head, tail] = envelopeOf(member.header(range.cursor.headerRevision), range.cursor);
  const sizeBytes = head.length + range.kvs.sizeBytes + tail.length;
  if (sizeBytes > messageBytesMax) {
    const message = `grpc: trying to send message larger than max (${sizeBytes} vs. ${messageBytesMax})`;
    return call.fail({ code: grpcCodes.resourceExhausted, message });
  }

  const pieces = call.replyInPieces(sizeBytes);
  pieces.write(head);

  const deadline = new CompactionDeadline([range.cursor], compactionWaitMs.unary);
  for (const bytes of range.kvs.isComplete ? range.kvs.drain() : readAgain(range.cursor)) {
    if (call.remoteKvs !== undefined) reads.handedOver(bytes.length);
    yield pieces.write(bytes) ? undefined : deadline.or(pieces);
    if (deadline.isPassed) return pieces.abort();
  }

  pieces.write(tail);
  // Abort the response if it is incomplete. This does nothing if all announced bytes were written.
  pieces.abort();
}

/**
 * Yields the encoded key-values from the start of the range. Each piece is valid only until the next `readKvs` call
 * anywhere.
 */
function* readAgain(cursor: RangeCursor): Generator<Uint8Array> {
  for (cursor.rewind(); !cursor.done; ) yield readKvs(cursor, piece);
}
