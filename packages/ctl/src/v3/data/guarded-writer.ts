/**
 * Writes changes in transactions. Each key is guarded by the revision at which it was read, so a concurrent write is
 * never overwritten. The server's limits are unknown: a batch that it refuses is split, and later batches are smaller.
 *
 * The exception is a value so close to `--max-request-bytes` that it fits a put, but not a transaction. etcd cannot
 * guard a put, so the caller allows or refuses such a put in `beforeUnguardedPut`.
 */
import { EtcdError, isTooLarge, type RawClient, services } from "@etcd-ts/client";
import { guardRevision, type KeyChange, type KeyRecord } from "@etcd-ts/data";
import { Compare, CompareTarget, DeleteRangeRequest, PutRequest, RequestOp } from "@etcd-ts/proto";
import { goQuote } from "../../text/index.ts";
import { isDenied } from "../sources/cluster-source.ts";

/**
 * An upper bound on the bytes that wrapping a put in a guarded transaction adds to the request, excluding the second
 * copy of the key.
 */
const txnOverheadBytes = 48;

/**
 * The outcome of one change: it was written, or was skipped because another client changed the key or its lease has
 * expired.
 */
export type WriteOutcome = "written" | "conflicts" | "expired";

interface WriterOptions {
  readonly timeoutMs: number;
  readonly onOutcome: (change: KeyChange, outcome: WriteOutcome) => void;
  /**
   * Called before a put that could overwrite a concurrent write, with a warning for the user. Throws to refuse the put.
   */
  readonly beforeUnguardedPut: (change: KeyChange, warning: string) => void;
}

/** Writes changes, and reports the outcome of each. */
export class GuardedWriter {
  /** The revision of the last write; 0 before the first. */
  revision = 0;
  /** The number of requests that have written something. */
  transactionCount = 0;
  readonly #client: RawClient;
  readonly #options: { readonly timeoutMs: number };
  readonly #onOutcome: WriterOptions["onOutcome"];
  readonly #beforeUnguardedPut: WriterOptions["beforeUnguardedPut"];
  #batchKeysMax = Number.POSITIVE_INFINITY;

  constructor(client: RawClient, { timeoutMs, onOutcome, beforeUnguardedPut }: WriterOptions) {
    this.#client = client;
    this.#options = { timeoutMs };
    this.#onOutcome = onOutcome;
    this.#beforeUnguardedPut = beforeUnguardedPut;
  }

  /**
   * Writes a batch. After a conflict, an expired lease or a size error, bisects it to find the keys at fault. Rejects
   * on other errors.
   */
  async write(batch: readonly KeyChange[]): Promise<void> {
    const outcome = batch.length > this.#batchKeysMax ? undefined : await this.writeAtomically(batch);
    if (outcome === "written") return;
    if (batch.length === 1 && outcome !== undefined) {
      return outcome === "tooLarge" ? this.#putAlone(batch[0]!) : this.#onOutcome(batch[0]!, outcome);
    }

    const half = Math.ceil(batch.length / 2);
    if (outcome === "tooLarge") this.#batchKeysMax = Math.min(this.#batchKeysMax, half);
    await this.write(batch.slice(0, half));
    await this.write(batch.slice(half));
  }

  /** Writes all changes in one transaction, or none. Reports them to `onOutcome` only if they were written. */
  async writeAtomically(batch: readonly KeyChange[]): Promise<WriteOutcome | "tooLarge"> {
    try {
      const { succeeded, header } = await this.#commit(batch);
      if (!succeeded) return "conflicts";
      this.#recordWrite(batch, header?.revision ?? 0);
      return "written";
    } catch (error) {
      if (error instanceof EtcdError && error.code === "leaseNotFound") return "expired";
      if (isTooLarge(error) && (batch.length > 1 || batch[0]!.target !== undefined)) return "tooLarge";
      throw error;
    }
  }

  /**
   * Returns true if a put of this key is certain to be too large. It probes with a transaction whose guard always
   * fails.
   */
  async isOversized(record: KeyRecord): Promise<boolean> {
    const { key } = record;
    const target = { ...record, lease: 0n, value: record.value.subarray(key.length + txnOverheadBytes) };
    if (target.value.length === 0) return false;

    try {
      await this.#commit([{ key, current: { ...record, modRevision: Number.MAX_SAFE_INTEGER }, target }]);
      return false;
    } catch (error) {
      if (isTooLarge(error)) return true;
      if (isDenied(error)) return false;
      throw error;
    }
  }

  #commit(batch: readonly KeyChange[]) {
    const request = { compare: batch.map(guardOf), success: batch.map(operationOf) };
    return this.#client.call(services.KV.Txn, request, this.#options);
  }

  /**
   * Writes a value that is too large for a transaction with a plain Put. Reads before and after the Put detect a
   * concurrent write.
   */
  async #putAlone(change: KeyChange): Promise<void> {
    const { key, current, target } = change;
    const risk = "if this command is interrupted now, check the key's history for an overwritten write";
    this.#beforeUnguardedPut(change, `the value of ${goQuote(key)} is too large for a transaction; ${risk}`);

    const { kvs } = await this.#client.call(services.KV.Range, { key, keysOnly: true }, this.#options);
    if (kvs[0]?.modRevision !== current?.modRevision) return this.#onOutcome(change, "conflicts");

    const { value, lease } = target!;
    const { header } = await this.#client.call(services.KV.Put, { key, value, lease }, this.#options);
    const revision = header?.revision ?? 0;

    // If the put overwrote a write that another client made after our read, restore the other client's value.
    const [replaced] = (await this.#client.call(services.KV.Range, { key, revision: revision - 1 }, this.#options)).kvs;
    if (replaced?.modRevision === current?.modRevision) return this.#recordWrite([change], revision);

    await this.#commit([{ key, current: { ...target!, modRevision: revision }, target: replaced }]);
    this.#onOutcome(change, "conflicts");
  }

  #recordWrite(batch: readonly KeyChange[], revision: number): void {
    this.revision = Math.max(this.revision, revision);
    this.transactionCount++;
    for (const change of batch) this.#onOutcome(change, "written");
  }
}

function guardOf(change: KeyChange): Compare {
  return Compare.create({ key: change.key, target: CompareTarget.MOD, modRevision: guardRevision(change) });
}

function operationOf({ key, target }: KeyChange): RequestOp {
  if (target === undefined) return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) });
  return RequestOp.create({ requestPut: PutRequest.create({ key, value: target.value, lease: target.lease }) });
}
