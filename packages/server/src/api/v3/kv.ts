/**
 * The KV service. Writes are validated, checked against the quota, and proposed as the raw request bytes; responses
 * embed the stored bytes without re-encoding. Ranges are linearizable by default.
 */
import { type CompactionResponse, DeleteRangeRequest, etcdError, PutRequest, raw, TxnRequest } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { putCostBytes, type RequestDone, txnCostBytes } from "../../member/index.ts";
import { type CheckOptions, checkDeleteRange, checkPut, checkTxn, isReadOnly } from "../../state/mvcc/index.ts";
import { clientWaitOf } from "./client-wait.ts";
import { respondToDelete } from "./delete-response.ts";
import type { LongReads } from "./long-reads.ts";
import { proposeAsCaller } from "./propose-as-caller.ts";
import { rangeHandler } from "./range.ts";
import { rangeStreamHandler } from "./range-stream.ts";
import { type ReadTxnParts, readTxn } from "./read-txn.ts";
import { failWrite, mustFit, nameOf } from "./requests.ts";
import { type Handlers, unary, undecoded, type V3Router } from "./unary.ts";
import { isOf34, type V3Member } from "./v3-member.ts";
import { respondToWriteTxn } from "./write-txn-response.ts";

/** Returns the handlers of the KV service. */
export function kvHandlers(
  router: V3Router,
  { member, reads, isExact }: { member: V3Member; reads: LongReads; isExact: boolean | undefined },
): Handlers<"KV"> {
  const { maxTxnOps } = member.options;
  const checks: CheckOptions = {
    maxTxnOps,
    lenientFromKey: true,
    lenientSort: isOf34(member),
    lenientCompare: isExact,
  };

  return {
    Range: rangeHandler(router, { member, reads }),
    RangeStream: rangeStreamHandler(router, { member, reads }),
    Put: undecoded((call) => put(router, member, call)),
    DeleteRange: undecoded((call) => deleteRange({ router, member, reads, call })),
    Txn: undecoded((call) => txn({ router, member, reads, call }, checks)),
    Compact: unary((request, reply, call) => {
      const done: RequestDone<"compaction"> = (error, applied) => {
        if (error !== undefined || applied === undefined) return reply(error);
        const response: CompactionResponse = { header: member.header(applied.revision) };
        if (!request.physical) return reply(undefined, response);
        applied.done.then(() => reply(undefined, response), reply);
      };
      member.propose("compaction", call.message, done, { isAwaited: clientWaitOf(call) });
    }),
  };
}

function put(router: V3Router, member: V3Member, call: UnaryCall): void {
  const request = PutRequest.decode(call.message);
  const refusal = checkPut(request);
  if (refusal !== undefined) throw etcdError(refusal.error);

  const name = nameOf(member, call, "put");
  // Every member enforces the NOSPACE alarm when it applies the entry. This check raises that alarm.
  mustFit(member, putCostBytes(request), name);

  // Runs when this member has applied the entry, or when the proposal has failed.
  const done: RequestDone<"put"> = (error, response) => {
    if (response === undefined) return failWrite(router, call, error);
    response.header = member.header(response.header?.revision ?? 0);
    call.reply(raw.PutResponseRaw.encode(response));
  };

  proposeAsCaller("put", { router, member, call, name, done });
}

function deleteRange({ router, member, reads, call }: ReadTxnParts): void {
  const refusal = checkDeleteRange(DeleteRangeRequest.decode(call.message));
  if (refusal !== undefined) throw etcdError(refusal.error);

  const name = nameOf(member, call, "deleteRange");
  const done: RequestDone<"deleteRange"> = (error, response) => {
    if (response === undefined) return failWrite(router, call, error);
    response.header = member.header(response.header?.revision ?? 0);
    respondToDelete({ router, reads, call }, response);
  };
  proposeAsCaller("deleteRange", { router, member, call, name, done });
}

function txn({ router, member, reads, call }: ReadTxnParts, checks: CheckOptions): void {
  const request = TxnRequest.decode(call.message);
  const refusal = checkTxn(request, checks);
  if (refusal !== undefined) throw etcdError(refusal.error);

  // A transaction that cannot write is served like a range, without a log entry.
  if (isReadOnly(request)) return readTxn({ router, member, reads, call }, request);

  const name = nameOf(member, call, "txn");
  mustFit(member, txnCostBytes(request), name);

  const done: RequestDone<"txn"> = (error, response) => {
    if (response === undefined) return failWrite(router, call, error);
    respondToWriteTxn({ router, member, reads, call }, response);
  };
  proposeAsCaller("txn", { router, member, call, name, done });
}
