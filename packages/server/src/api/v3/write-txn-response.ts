/**
 * Responds to a transaction that went through the log. Its writes have taken effect, so its deferred ranges are never
 * rejected for lack of memory or of room in a queue: the client would mistake the rejection for a failed write.
 */
import { EtcdError, etcdError, type ResponseHeader, raw } from "@etcd-ts/proto";
import type { GrpcStatus, UnaryCall } from "@etcd-ts/wire";
import type { AppliedTxn, TxnParts } from "../../state/mvcc/index.ts";
import { AdmittedUnary } from "./admitted-call.ts";
import { failCall } from "./fail-call.ts";
import type { LongRead, Writable } from "./long-reads.ts";
import type { ReadTxnParts } from "./read-txn.ts";
import { TxnStream } from "./txn-stream.ts";

/** Sends the response. Call it right after the transaction was applied, before the store changes again. */
export function respondToWriteTxn({ router, member, reads, call }: ReadTxnParts, response: AppliedTxn): void {
  const header = member.header(response.header?.revision ?? 0);
  response.header = header;

  const { deferred } = response;
  if (response.isTooLarge === true) {
    const fail = () => failApplied({ router, call }, etcdError("answerTooLarge"), header.revision);
    const parts = deferred ?? { succeeded: response.succeeded, parts: response.responses };
    return call instanceof AdmittedUnary ? call.reportWrite(withoutRanges(parts, header), fail) : fail();
  }

  if (deferred === undefined) return call.reply(raw.TxnResponseRaw.encode(response));
  const summary = () => withoutRanges(deferred, header);
  if (call.cancelled) return call.reply(summary());

  const stream = new TxnStream(member.store, deferred, header);
  function* send(): LongRead {
    try {
      if (stream.measure()) return call.reply(stream.encode());
      if (!(yield* reportWrite(call, summary()))) return;
      yield reads.afterWrites;
      yield* stream.send(call);
    } finally {
      stream.close();
    }
  }
  call.onCancel(reads.run(send(), (error) => failApplied({ router, call }, error, header.revision), call));
}

/** Fails a call whose write was applied at `revision`. A response that is too large must not pass for a rejection. */
export function failApplied(
  { router, call }: Pick<ReadTxnParts, "router" | "call">,
  error: unknown,
  revision: number,
): void {
  const isTooLarge = error instanceof EtcdError && error.code === "answerTooLarge";
  failCall(router, call, isTooLarge ? etcdError("appliedAnswerTooLarge", { detail: `revision ${revision}` }) : error);
}

/**
 * Reports a write to the request observers before its long response is sent. If the write must not be acknowledged,
 * fails the call and returns false.
 */
export function* reportWrite(call: UnaryCall, summary: Uint8Array): Generator<Writable, boolean, void> {
  if (!(call instanceof AdmittedUnary)) return true;

  let refusal: GrpcStatus | undefined;
  const onWritable = (resume: () => void) =>
    call.reportWrite(summary, (status) => {
      refusal = status;
      resume();
    });

  yield { onWritable };
  if (refusal !== undefined) call.fail(refusal);
  return refusal === undefined;
}

/**
 * Encodes the response with an empty operation in place of each deferred range. The audit log uses it to record the
 * changes.
 */
function withoutRanges({ succeeded, parts }: TxnParts, header?: ResponseHeader): Uint8Array {
  const responses = parts.map((part) => {
    if (part instanceof Uint8Array) return part;
    const responseTxn = "parts" in part ? withoutRanges(part) : undefined;
    return raw.ResponseOpRaw.encode(raw.ResponseOpRaw.create({ responseTxn }));
  });
  return raw.TxnResponseRaw.encode({ header, succeeded, responses });
}
