/**
 * Appends batches that contain requests with an ID, on the leader (ADR 0037). No other code appends such requests.
 *
 * A request that may already be in the log is replaced by an entry without effect, which keeps the proposer's ID. When
 * the proposer applies that entry, it has also applied any earlier copy, and so can look up the result.
 */
import { emptyBytes, wrapInternalRequest } from "@etcd-ts/proto";
import type { ProposeResult, RawNode } from "@etcd-ts/raft";
import { tryReadLogRequest } from "../../state/apply/index.ts";
import type { ClientRequestId } from "../request-ids/client-request-id.ts";
import type { RequestIdHistory } from "../request-ids/request-id-history.ts";

/** Dependencies of `DeduplicatingAppender`: the Raft core, and the known requests. */
export interface DeduplicatingAppenderParts {
  readonly node: Pick<RawNode, "basicStatus" | "proposeBatch">;
  readonly idHistory: Pick<RequestIdHistory, "reserve" | "release">;
  /** Called when a leader that was found not ready has become ready. */
  onReady(): void;
}

/** Appends each request with an ID at most once. */
export class DeduplicatingAppender {
  readonly #parts: DeduplicatingAppenderParts;
  #appliedTerm = 0;
  #isAwaited = false;

  constructor(parts: DeduplicatingAppenderParts) {
    this.#parts = parts;
  }

  /**
   * Returns whether this leader knows the requests that earlier leaders have appended. It does once it has applied an
   * entry of its own term. If it does not, `onReady` follows.
   */
  checkReady(): boolean {
    const isReady = this.#appliedTerm === this.#parts.node.basicStatus().term;
    if (!isReady) this.#isAwaited = true;
    return isReady;
  }

  /** Records that all entries up to one of `term` are applied. */
  applied(term: number): void {
    this.#appliedTerm = term;
    if (!this.#isAwaited || !this.checkReady()) return;

    this.#isAwaited = false;
    this.#parts.onReady();
  }

  /** Appends a batch, all or none. Call it only on the leader. */
  proposeBatch(batch: readonly Uint8Array[]): ProposeResult {
    const { node, idHistory } = this.#parts;
    if (!this.checkReady()) return "dropped";

    const status = node.basicStatus();
    const reserved: ClientRequestId[] = [];
    const checked = batch.map((data) => {
      const request = tryReadLogRequest(data);
      if (request === undefined || "request" in request || request.name === undefined) return data;
      if (!idHistory.reserve(request.name, status)) return withoutEffect(request.id);

      reserved.push(request.name);
      return data;
    });

    const result = node.proposeBatch(checked);
    if (result === "dropped") for (const name of reserved) idHistory.release(name);
    return result;
  }
}

/** Returns an entry that every release ignores: a range request. */
function withoutEffect(headerId: bigint): Uint8Array {
  return wrapInternalRequest({ headerId, field: "range", raw: emptyBytes });
}
