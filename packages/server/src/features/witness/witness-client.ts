/**
 * A member's client for one witness. The record is updated only after the store has passed the probe in this process,
 * and only while the member's token shows that the member is not a clone.
 */
import { assert } from "../../lib/assert.ts";
import type { Clock, Disk } from "../../ports/index.ts";
import { CloneGuard, OriginalWatch } from "./clone-guard.ts";
import { probeStore } from "./probe-store.ts";
import { isOutdatedCopy } from "./witness-fence.ts";
import { WitnessError, type WitnessPlace } from "./witness-place.ts";
import { type RecordStep, WitnessRecord } from "./witness-record.ts";

/** Checks and updates a witness. Every method rejects with a `WitnessError` or an `ObjectStoreError`. */
export class WitnessClient {
  /** Receives every payload that is read from the record, even if the call that read it fails afterwards. */
  onRead: (payload: Uint8Array) => Promise<void> = async () => {};
  readonly #place: WitnessPlace;
  readonly #record: WitnessRecord;
  readonly #guard: CloneGuard;
  #checking: Promise<Uint8Array> | undefined;
  /**
   * The result of `probeStore`. A store that failed is never probed again, because a store with a race condition
   * sometimes passes.
   */
  #probe: "due" | "passed" | WitnessError = "due";
  /** The watch of a token that was outdated from the first check on; undefined once this process has renewed it. */
  #original: OriginalWatch | undefined = new OriginalWatch();

  /** `tokenFile` is the local file in which this member stores its witness token. */
  constructor(place: WitnessPlace, tokenFile: { readonly disk: Disk; readonly path: string }) {
    this.#place = place;
    this.#record = new WitnessRecord(place);
    this.#guard = new CloneGuard(place, tokenFile);
  }

  /** Whether the store has passed the probe, in which case `update` does not run `check` first. */
  get isProbed(): boolean {
    return this.#probe === "passed";
  }

  /**
   * Checks that an update would work (a rehearsal) by reading the record and renewing the token, and calls
   * `onRehearsed`. Then probes the store if a probe is due, and returns the record's payload. A call during a running
   * check gets that check's result.
   */
  check(onRehearsed = () => {}): Promise<Uint8Array> {
    this.#checking ??= this.#check(onRehearsed).finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  /** Returns the record's payload, and whether the member's token shows that its data is a copy. Writes nothing. */
  async inspect(): Promise<{ payload: Uint8Array; isCopy: boolean }> {
    const [payload, isCopy] = await Promise.all([this.#read(), isOutdatedCopy(this.#guard)]);
    return { payload, isCopy };
  }

  /**
   * Makes the next check replace a token that is newer than the data directory, once no other process has renewed it
   * for `signOfLifeMs`. Resolves with whether it does. Call it repeatedly, and only while the member has all committed
   * entries.
   */
  async reclaimToken(clock: Clock): Promise<boolean> {
    const found = await this.#original?.poll(this.#place, clock);
    if (found?.state === "stopped") this.#guard.adopt(found.token);
    return found?.state === "stopped";
  }

  /**
   * Updates the witness record with `step`, after checking that the store is safe to use. See `WitnessRecord.update`.
   */
  async update(step: RecordStep): Promise<Uint8Array> {
    await (this.#probe === "passed" ? this.#guard.verify() : this.check());
    assert(this.isProbed, "the witness record is written only to a store that has passed the probe");
    return await this.#record.update(step);
  }

  async #read(): Promise<Uint8Array> {
    const payload = await this.#record.read();
    await this.onRead(payload);
    return payload;
  }

  async #check(onRehearsed: () => void): Promise<Uint8Array> {
    if (this.#probe instanceof WitnessError) throw this.#probe;
    // Read the record first, then renew the token, then probe. That way nothing is written to a folder that is not
    // mounted, and a cloned member does not disturb the original member's probe.
    const payload = await this.#read().catch((error: Error) => {
      // The original could not renew its token during an outage either.
      this.#original &&= new OriginalWatch();
      throw error;
    });
    await this.#guard.renew();
    this.#original = undefined;
    onRehearsed();

    if (this.#probe === "passed") return payload;
    try {
      await probeStore(this.#place);
    } catch (error) {
      if (error instanceof WitnessError && error.failure === "unsafe") this.#probe = error;
      throw error;
    }
    this.#probe = "passed";
    return payload;
  }
}
