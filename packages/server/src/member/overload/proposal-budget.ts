/**
 * Bounds the memory of pending proposals, for all APIs. Only writes that add data are rejected: deletes (also in transactions, as
 * Kubernetes sends them), compactions, leases and the member's own requests always pass. Large and small writes have a budget
 * each, so a flood of large ones leaves room for the small ones of other clients.
 */
import { peekInternalRequest, type Request, TxnRequest } from "@etcd-ts/proto";
import type { RequestField } from "../../apply/index.ts";
import { namespaces } from "../../v2/index.ts";
import type { ProposalDone } from "../requests/pending-requests.ts";
import { txnCostBytes } from "../requests/quota.ts";
import type { MemoryGuard } from "./memory-guard.ts";

/** Proposals up to this size are counted at this size, which includes the overhead of their RPC. */
const smallBytes = 2048;
/** Under high memory pressure, writes above this size are rejected. */
const largeBytes = 64 * 1024;

/** The part of `MemoryGuard` that proposals depend on. */
export type ProposalMemory = Pick<MemoryGuard, "budgets" | "hasRoomFor" | "countShed">;

interface Weighed {
  readonly data: Uint8Array;
  readonly field?: RequestField;
  readonly request?: Request | undefined;
}

/** Admits proposals while they fit the memory limit. */
export class ProposalBudget {
  readonly #memory: ProposalMemory;
  #pendingBytes = 0;

  constructor(memory: ProposalMemory) {
    this.#memory = memory;
  }

  /** Returns the callback to register in place of `done`, or undefined if the proposal must be rejected. */
  admit(proposal: Weighed, pendingCount: number, done: ProposalDone): ProposalDone | undefined {
    if (!addsData(proposal)) return done;
    const memory = this.#memory;
    const bytes = proposal.data.length;
    const isSmall = bytes <= smallBytes;
    const isFull = (isSmall ? pendingCount * smallBytes : this.#pendingBytes) >= memory.budgets.proposalBytes;
    if (isFull || !memory.hasRoomFor(bytes > largeBytes ? "large" : "small")) {
      if (isTxnWithoutPuts(proposal)) return done;
      memory.countShed("write");
      return undefined;
    }
    if (isSmall) return done;
    this.#pendingBytes += bytes;
    return (error, response) => {
      this.#pendingBytes -= bytes;
      done(error, response);
    };
  }
}

function addsData({ field, request }: Weighed): boolean {
  if (field !== undefined) return field === "put" || field === "txn";
  return request === undefined || (request.val !== "" && request.path.startsWith(namespaces.keys));
}

/** Decodes the proposal, so it is asked only about one that would be rejected. */
function isTxnWithoutPuts({ field, data }: Weighed): boolean {
  return field === "txn" && txnCostBytes(TxnRequest.decode(peekInternalRequest(data).raw)) === 0;
}
