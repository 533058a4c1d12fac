/**
 * Bounds the memory of pending writes, for all APIs. Only writes that add data wait: deletes (also in transactions, as
 * Kubernetes sends them), compactions, leases, v2 refreshes and the member's own requests always pass. Small writes
 * have their own budget, and each of three sizes its own queue lane, so a flood of large writes leaves room for the
 * small writes of other clients.
 */
import { services, TxnRequest } from "@etcd-ts/proto";
import { keyString } from "../../lib/key-string.ts";
import { type Admission, type ClientRequest, type Delay, requestBytesOf, txnCostBytes } from "../../member/index.ts";
import type { MemoryGuard } from "./memory-guard.ts";

/**
 * The maximum size of a small write. Every small write is charged this many bytes, which covers the overhead of its
 * RPC.
 */
const smallBytes = 2048;
/**
 * The size in bytes above which a write counts as large. Large writes wait when memory pressure is high, all others
 * only when it is critical.
 */
const largeBytes = 64 * 1024;
/**
 * The factor by which the size of an HTTP write is multiplied, because its body is also held as text and in decoded
 * form.
 */
const httpWeight = 3;
/** The number of times a write is copied before it reaches the log and the store. */
const copyCount = 6;
const lanes = { small: "small writes", medium: "medium writes", large: "large writes" } as const;

/**
 * Adds the check that delays writes until they fit the memory limit. `proposals` counts the member's pending proposals.
 */
export function limitPendingWrites(
  admission: Admission,
  { memory, proposals }: { readonly memory: MemoryGuard; readonly proposals: { readonly count: number } },
): void {
  if (memory.state.limitBytes === undefined) return;
  const budget = new ProposalBudget(memory, proposals);
  admission.addCheck(budget.check);
  admission.addObserver(budget.observe);
}

class ProposalBudget {
  readonly #memory: MemoryGuard;
  readonly #proposals: { readonly count: number };
  /**
   * Map from each admitted write above `smallBytes` that has no response yet to the bytes of memory that it holds. It
   * is weak, because the discarded tables of a `Map` would keep each write alive until a full collection.
   */
  readonly #pending = new WeakMap<ClientRequest, number>();
  #pendingBytes = 0;

  constructor(memory: MemoryGuard, proposals: { readonly count: number }) {
    this.#memory = memory;
    this.#proposals = proposals;
  }

  /** An `AdmissionCheck`: delays a write that adds data until there is memory for it. */
  readonly check = (request: ClientRequest): Delay | undefined => {
    if (request.kind !== "write") return undefined;
    const sizeBytes = requestBytesOf(request);
    if (sizeBytes <= smallBytes && this.#memory.queue.count === 0 && this.#fits(sizeBytes)) return undefined;
    if (!addsData(request)) return undefined;
    const lane = sizeBytes <= smallBytes ? lanes.small : sizeBytes <= largeBytes ? lanes.medium : lanes.large;
    const attempt = () =>
      this.#take(request, sizeBytes) ? undefined : this.#memory.obstacle("write", sizeOf(sizeBytes));
    return this.#memory.queue.request({ lane, sizeBytes, attempt });
  };

  /** A `RequestObserver`: releases the bytes that a finished write had reserved in the budget. */
  readonly observe = (request: ClientRequest): void => {
    if (this.#pendingBytes === 0) return;
    this.#pendingBytes -= this.#pending.get(request) ?? 0;
    this.#pending.delete(request);
  };

  #take(request: ClientRequest, sizeBytes: number): boolean {
    if (!this.#fits(sizeBytes)) return false;
    // Small writes are not counted in `#pendingBytes`. Nor are requests to the lock and leader modules of 0.x, which
    // may block for as long as another client holds the lock.
    if (sizeBytes <= smallBytes || request.http?.path.startsWith("/mod/") === true) return true;
    const weightBytes = request.api === "grpc" ? sizeBytes : httpWeight * sizeBytes;
    this.#pending.set(request, weightBytes);
    this.#pendingBytes += weightBytes;
    this.#memory.allocated(copyCount * weightBytes);
    return true;
  }

  #fits(sizeBytes: number): boolean {
    const { proposalBytes } = this.#memory.budgets;
    const usedBytes = sizeBytes <= smallBytes ? this.#proposals.count * smallBytes : this.#pendingBytes;
    // Large writes may fill only 75 % of the budget, so that they cannot take every byte that becomes free.
    const bytesMax = sizeBytes > largeBytes ? 0.75 * proposalBytes : proposalBytes;
    return usedBytes < bytesMax && this.#memory.hasRoomFor(sizeOf(sizeBytes));
  }
}

/** Returns whether few enough large writes are waiting that the member should receive more of them. */
export function takesUploads({ budgets, queue }: MemoryGuard): boolean {
  return queue.bytesOf(lanes.large) + queue.bytesOf(lanes.medium) < budgets.uploadBytes / 2;
}

function sizeOf(sizeBytes: number): "small" | "large" {
  return sizeBytes > largeBytes ? "large" : "small";
}

function addsData({ method, message, http }: ClientRequest): boolean {
  if (http !== undefined) {
    if (http.method === "DELETE") return false;
    if (http.body.length > smallBytes || http.headers["content-type"]?.startsWith("multipart/") === true) return true;
    return new URLSearchParams(`${http.query}&${keyString(http.body)}`).getAll("value").some((value) => value !== "");
  }
  if (method !== services.KV.Txn.path) return method === services.KV.Put.path;
  try {
    return txnCostBytes(TxnRequest.decode(message!)) > 0;
  } catch {
    // A request that cannot be decoded adds no data. Its handler reports the error.
    return false;
  }
}
