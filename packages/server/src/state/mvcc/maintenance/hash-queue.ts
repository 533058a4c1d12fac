/** Limits how many hashes of a store run and wait at once. */
import { etcdError } from "@etcd-ts/proto";
import { Semaphore } from "../../../lib/semaphore.ts";

/** Each running hash holds one of LMDB's 126 read transactions, and all reads fail if none is free. */
const limits = { runningMax: 4, waitingMax: 256, tooMany: () => etcdError("requestTooManyRequests") };

/** The running and waiting hashes of one store. */
export class HashQueue {
  readonly #semaphore = new Semaphore(limits);

  /** Runs `hash` in its turn. Rejects if too many hashes wait, or if `isWanted` returns false by then. */
  run<Result>(hash: () => Promise<Result>, isWanted = () => true): Promise<Result> {
    return this.#semaphore.run(() => (isWanted() ? hash() : Promise.reject(etcdError("canceled"))));
  }
}
