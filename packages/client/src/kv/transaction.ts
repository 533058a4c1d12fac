/**
 * The transaction builder: conditions, a success branch and a failure branch, applied atomically. The results are typed
 * by the operations, in order.
 */
import { type Compare, services, TxnRequest } from "@etcd-ts/proto";
import { isRecord, wrongType } from "../arguments/index.ts";
import { type Caller, type CallOptions, callUsage } from "../rpc/index.ts";
import { type Condition, comparesOf } from "./condition.ts";
import type { KeySpace } from "./key-space.ts";
import type { Operation } from "./operations.ts";

const commitUsage = callUsage("commit");

/** A tuple of operations whose results are `Results`, in order. */
export type Operations<Results extends readonly unknown[]> = {
  readonly [Index in keyof Results]: Operation<Results[Index]>;
};

/**
 * The outcome of a transaction. `succeeded` says whether the `do` or the `else` branch ran, and narrows the type of
 * `results`.
 */
export type TransactionResult<Done extends readonly unknown[], Else extends readonly unknown[]> =
  | { readonly succeeded: true; readonly results: Done; readonly revision: number }
  | { readonly succeeded: false; readonly results: Else; readonly revision: number };

/** The result types of a transaction branch after more operations have been added to it. */
export type Appended<Earlier extends readonly unknown[], Added extends readonly unknown[]> = Earlier extends readonly []
  ? Added
  : [...Earlier, ...Added];

/** The conditions and branches that a transaction builder has collected. */
export interface TransactionPlan {
  readonly compares: readonly Compare[];
  readonly done: readonly Operation<unknown>[];
  readonly otherwise: readonly Operation<unknown>[];
}

/** An immutable transaction builder: `and`, `do` and `else` return a new transaction, and `commit` sends it. */
export class Transaction<Done extends readonly unknown[] = [], Else extends readonly unknown[] = []> {
  readonly #caller: Caller;
  readonly #keys: KeySpace;
  readonly #plan: TransactionPlan;
  /** Whether this builder was committed or extended. */
  #isUsed = false;
  /**
   * The builder most recently derived from this one. If the derived builder is never used, the caller probably assumed
   * that builders are mutable, so `commit` emits a warning.
   */
  #derived: Transaction<readonly unknown[], readonly unknown[]> | undefined;

  constructor(caller: Caller, { keys, plan }: { readonly keys: KeySpace; readonly plan: TransactionPlan }) {
    this.#caller = caller;
    this.#keys = keys;
    this.#plan = plan;
  }

  /** Adds conditions; all must hold. */
  and(...conditions: readonly Condition[]): Transaction<Done, Else> {
    const added = conditions.flatMap((condition) => comparesOf(condition, this.#keys));
    return this.#with({ compares: [...this.#plan.compares, ...added] });
  }

  /** Adds operations that run if all conditions hold. */
  do<Results extends readonly unknown[]>(
    ...operations: Operations<Results>
  ): Transaction<Appended<Done, Results>, Else> {
    return this.#with({ done: [...this.#plan.done, ...checkOperations(operations)] });
  }

  /** Adds operations that run if any condition does not hold. */
  else<Results extends readonly unknown[]>(
    ...operations: Operations<Results>
  ): Transaction<Done, Appended<Else, Results>> {
    return this.#with({ otherwise: [...this.#plan.otherwise, ...checkOperations(operations)] });
  }

  /** Sends the transaction, which the cluster applies atomically. */
  async commit(options?: CallOptions): Promise<TransactionResult<Done, Else>> {
    this.#isUsed = true;
    this.#warnOfUnused(options);

    const { compares, done, otherwise } = this.#plan;
    const keys = this.#keys;
    const request: TxnRequest = TxnRequest.create({
      compare: [...compares],
      success: done.map((operation) => operation.request(keys)),
      failure: otherwise.map((operation) => operation.request(keys)),
    });
    const { succeeded, responses, header } = await this.#caller.call(services.KV.Txn, request, options);
    const taken = succeeded ? done : otherwise;
    const results = taken.map((operation, index) => operation.read(responses[index]!, keys));
    return { succeeded, results, revision: header?.revision ?? 0 } as unknown as TransactionResult<Done, Else>;
  }

  #with<D extends readonly unknown[], E extends readonly unknown[]>(part: Partial<TransactionPlan>): Transaction<D, E> {
    const derived = new Transaction<D, E>(this.#caller, { keys: this.#keys, plan: { ...this.#plan, ...part } });
    this.#isUsed = true;
    this.#derived = derived;
    return derived;
  }

  #warnOfUnused(options: CallOptions | undefined): void {
    const { warnings } = this.#caller;
    warnings.checkUnused(options, commitUsage);
    for (const operation of [...this.#plan.done, ...this.#plan.otherwise]) warnings.warn(...(operation.warnings ?? []));

    if (this.#derived !== undefined && !this.#derived.#isUsed) {
      warnings.warn(
        "commit ignores an and(), do() or else() whose result was not used: each returns a new transaction",
      );
    }
  }
}

function checkOperations(operations: readonly unknown[]): Operation<unknown>[] {
  return operations.map((value) => {
    if (!isRecord(value) || typeof value["request"] !== "function" || typeof value["read"] !== "function") {
      throw wrongType("an operation", { wanted: "the result of op.get, op.getAll, op.put or op.delete", value });
    }
    return value as unknown as Operation<unknown>;
  });
}
