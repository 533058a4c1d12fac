/**
 * RangeStream (etcd 3.7): streams a range in chunks, at one revision, with backpressure and bounded memory. The merged
 * chunks equal the Range response: each carries some key-values, and the last also has `header`, `more` and `count`.
 * Source: etcd's rpc.proto, RangeStreamResponse.
 */
import { etcdError, type RangeRequest, raw, SortOrder, SortTarget } from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import { joined } from "../../lib/bytes.ts";
import { checkRange, type Failure, failure, isFailure } from "../../state/mvcc/index.ts";
import { refusalIn } from "./callers.ts";
import { CompactionDeadline, compactionWaitMs } from "./compaction-deadline.ts";
import { statusOf } from "./fail-call.ts";
import { envelopeOf, readKvs } from "./kvs-field.ts";
import type { LongRead, LongReads } from "./long-reads.ts";
import { streaming } from "./stream.ts";
import type { Handlers, V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Maximum numbers of bytes and keys in one chunk. At most one chunk is read per event loop iteration. */
const piece = { bytesMax: 64 * 1024, keysMax: 512 } as const;

const { RangeStreamResponseRaw } = raw;

/** Returns the handler of KV.RangeStream. */
export function rangeStreamHandler(
  router: V3Router,
  { member, reads }: { member: V3Member; reads: LongReads },
): Handlers<"KV">["RangeStream"] {
  return streaming((call) => {
    let isAsked = false;
    let isOver = false;
    let stop = (): void => {};
    const fail = (error: unknown) => call.end(statusOf(error));
    return {
      onRequest(request) {
        // Ignore every request after the first, as Go's gRPC server does.
        if (isAsked) return;
        const refusal = checkRange(request) ?? checkStreamable(request);
        if (refusal !== undefined) throw etcdError(refusal.error);

        isAsked = true;
        whenCurrent(member, request, (error) => {
          if (isOver) return;
          const refusal = error ?? refusalIn(() => router.callers.mustRead(call, request));
          if (refusal !== undefined) fail(refusal);
          else stop = reads.run(streamedRange({ member, reads, call }, request), fail, call);
        });
      },
      onCancel() {
        isOver = true;
        stop();
      },
    };
  });
}

function whenCurrent(member: V3Member, request: RangeRequest, run: (error?: Error) => void): void {
  if (request.serializable) run();
  else member.linearizableRead(run);
}

/**
 * Rejects a custom sort order and revision filters, as etcd does. A sort target without an order is accepted and sorts
 * as in Range.
 */
function checkStreamable(request: RangeRequest): Failure | undefined {
  const { sortTarget, sortOrder } = request;
  const isKeyOrder = sortTarget === SortTarget.KEY && sortOrder === SortOrder.ASCEND;
  if (sortOrder !== SortOrder.NONE && !isKeyOrder) return failure("rangeStreamSort");
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const isFiltered = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    (bound) => bound !== 0,
  );
  return isFiltered ? failure("rangeStreamFilter") : undefined;
}

/** Sends a range, one chunk per slice, and pauses on backpressure. */
function* streamedRange(
  { member, reads, call }: { member: V3Member; reads: LongReads; call: StreamCall },
  request: RangeRequest,
): LongRead {
  const send = (rangeResponse: Uint8Array) => {
    const response = { rangeResponse };
    return call.sendWith(RangeStreamResponseRaw.sizeOf(response), (buffer, offset) => {
      RangeStreamResponseRaw.encodeInto(response, buffer, offset);
    });
  };

  // The stream pins a revision and holds a slot, so disconnect a client that stops reading.
  call.limitStalls();

  // Sorting by anything but the key buffers part of every key-value, so it takes a `reading` slot. Those are scarcer
  // than `sending` slots.
  yield request.sortTarget === SortTarget.KEY ? reads.sending : reads.reading;
  const cursor = member.store.openRange(request);
  if (isFailure(cursor)) throw etcdError(cursor.error);

  const deadline = new CompactionDeadline([cursor], compactionWaitMs.stream);
  try {
    let kvs = readKvs(cursor, piece);
    for (; !cursor.done; kvs = readKvs(cursor, piece)) {
      yield kvs.length === 0 || send(kvs) ? undefined : deadline.or(call);
      if (deadline.isPassed) throw etcdError("compacted");
    }

    const [head, tail] = envelopeOf(member.header(cursor.headerRevision), cursor);
    send(joined([head, kvs, tail]));
  } finally {
    cursor.close();
  }

  call.end();
}
