/**
 * Writes the changes of a rollback in transactions. Each key is guarded by the revision at which it was read, so a concurrent
 * write is never overwritten. The server's limits are unknown: a batch that it refuses is split, and later batches are smaller.
 */
import { type EtcdClient, EtcdError, services } from "@etcd-ts/client";
import { Compare, CompareTarget, DeleteRangeRequest, PutRequest, RequestOp } from "@etcd-ts/proto";
import type { KeyChange } from "./plan-rollback.ts";
import { isTooLarge } from "./read-keys.ts";

/** Equals the default of the server's `--max-txn-ops`. */
const batchKeysMax = 128;
/** Below the default of `--max-request-bytes`, 1.5 MiB. */
const batchBytesMax = 1024 * 1024;

/** Writes changes, and records what became of each. */
export class RollbackWriter {
  readonly written: KeyChange[] = [];
  /** Changes that were left out because another client changed the key after it was read. */
  readonly conflicts: KeyChange[] = [];
  /** Changes that were left out because the key's lease expired after it was checked. */
  readonly expired: KeyChange[] = [];
  /** The revision of the last write; 0 before the first. */
  revision = 0;
  readonly #client: EtcdClient;
  readonly #options: { readonly timeoutMs: number };
  #batchKeys = batchKeysMax;

  constructor(client: EtcdClient, options: { readonly timeoutMs: number }) {
    this.#client = client;
    this.#options = options;
  }

  /** Writes all changes in order. Rejects at the first error that splitting a batch cannot resolve. */
  async writeAll(changes: readonly KeyChange[], onProgress: (done: number) => void): Promise<void> {
    for (let from = 0; from < changes.length; ) {
      const batch = changes.slice(from, from + this.#batchKeys);
      let bytes = 0;
      const overflow = batch.findIndex(({ key, target }) => {
        bytes += 2 * key.length + (target?.value.length ?? 0);
        return bytes > batchBytesMax;
      });
      if (overflow >= 0) batch.length = Math.max(1, overflow);
      await this.#write(batch);
      from += batch.length;
      onProgress(from);
    }
  }

  /** Writes a batch, or else its halves, until the keys that cannot be written are found. */
  async #write(batch: readonly KeyChange[]): Promise<void> {
    const outcome = await this.#attempt(batch);
    if (outcome === "written") return void this.written.push(...batch);
    if (batch.length === 1) {
      if (outcome === "tooLarge") await this.#putAlone(batch[0]!);
      else this[outcome].push(batch[0]!);
      return;
    }
    const half = Math.ceil(batch.length / 2);
    if (outcome === "tooLarge") this.#batchKeys = Math.min(this.#batchKeys, half);
    await this.#write(batch.slice(0, half));
    await this.#write(batch.slice(half));
  }

  async #attempt(batch: readonly KeyChange[]): Promise<"written" | "conflicts" | "expired" | "tooLarge"> {
    const request = { compare: batch.map(guardOf), success: batch.map(operationOf) };
    try {
      const { succeeded, header } = await this.#client.call(services.KV.Txn, request, this.#options);
      if (!succeeded) return "conflicts";
      this.revision = header?.revision ?? 0;
      return "written";
    } catch (error) {
      if (error instanceof EtcdError && error.code === "leaseNotFound") return "expired";
      if (isTooLarge(error) && (batch.length > 1 || batch[0]!.target !== undefined)) return "tooLarge";
      throw error;
    }
  }

  /** Writes a value that fits in a request only without a transaction around it. The guard is a read just before. */
  async #putAlone(change: KeyChange): Promise<void> {
    const { key, current, target } = change;
    const { kvs } = await this.#client.call(services.KV.Range, { key, keysOnly: true }, this.#options);
    if (kvs[0]?.modRevision !== current?.modRevision) return void this.conflicts.push(change);
    const { value, lease } = target!;
    const { header } = await this.#client.call(services.KV.Put, { key, value, lease }, this.#options);
    this.revision = header?.revision ?? 0;
    this.written.push(change);
  }
}

function guardOf({ key, current }: KeyChange): Compare {
  return Compare.create({ key, target: CompareTarget.MOD, modRevision: current?.modRevision ?? 0 });
}

function operationOf({ key, target }: KeyChange): RequestOp {
  if (target === undefined) return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) });
  return RequestOp.create({ requestPut: PutRequest.create({ key, value: target.value, lease: target.lease }) });
}
