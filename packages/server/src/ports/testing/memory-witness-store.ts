/** A witness store in memory, for tests and the simulation. */
import {
  ObjectStoreError,
  type Swap,
  type VersionedObject,
  type WitnessStore,
  witnessObjectBytesMax,
} from "../index.ts";

/** An operation of the store, and the name of the object that it accesses. */
export interface WitnessOperation {
  readonly kind: "read" | "swap";
  readonly name: string;
}

/**
 * A `WitnessStore` backed by a map, which several instances can share. As in S3, an object's version depends only on
 * its content.
 */
export class MemoryWitnessStore implements WitnessStore {
  readonly url = "memory://witness";
  readonly objects: Map<string, Uint8Array>;
  /** Runs around each operation, to delay it or to fail it before or after it takes effect. */
  intercept: <Result>(operation: WitnessOperation, act: () => Result) => Promise<Result> = async (_, act) => act();
  #isClosed = false;

  constructor(objects = new Map<string, Uint8Array>()) {
    this.objects = objects;
  }

  read(name: string): Promise<VersionedObject | undefined> {
    return this.#run({ kind: "read", name }, () => {
      const bytes = this.objects.get(name);
      if (bytes !== undefined && bytes.length > witnessObjectBytesMax)
        throw new ObjectStoreError("damaged", `object ${name} is too large`);
      return bytes && { bytes: bytes.slice(), version: bytes.join() };
    });
  }

  swap(name: string, { expected, bytes }: Swap): Promise<boolean> {
    return this.#run({ kind: "swap", name }, () => {
      if (this.objects.get(name)?.join() !== expected) return false;
      this.objects.set(name, bytes.slice());
      return true;
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  #run<Result>(operation: WitnessOperation, act: () => Result): Promise<Result> {
    if (this.#isClosed) return Promise.reject(new ObjectStoreError("unavailable", "the witness store is closed"));
    return this.intercept(operation, act);
  }
}
