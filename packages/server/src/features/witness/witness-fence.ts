/**
 * Lets a quorum recovery (ADR 0033) find out from the witness whether another member has committed alone, and then fence the
 * witness.
 *
 * Invariants: the fence replaces only the record that was consulted, and only the data directory that wrote a fence takes it for
 * its own.
 */
import {
  decodeWitnessRecord,
  fenceWitness,
  isFenced,
  mayLackCommits,
  type WitnessRecord as State,
} from "@etcd-ts/raft";
import { equalBytes } from "../../lib/bytes.ts";
import { type Disk, DiskError, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { CloneGuard } from "./clone-guard.ts";
import { objectName, WitnessError, type WitnessPlace } from "./witness-place.ts";
import { WitnessRecord } from "./witness-record.ts";

/** The findings of `WitnessFence.consult` about the surviving member, on which the recovery runs. */
export interface WitnessEvidence {
  readonly payload: Uint8Array;
  readonly record: State;
  /** Whether the data directory is a clone or was reverted, as shown by a token in the store that the directory does not know. */
  readonly isCopy: boolean;
  /** Whether entries may have been committed without a majority of the survivor's voters, and without the survivor. */
  readonly mayLackCommits: boolean;
  /** The member that may be committing without the survivor. Its token changes for as long as it runs. */
  readonly holder: { readonly id: bigint; readonly token: string } | undefined;
  /**
   * The ID of the member whose quorum recovery has already fenced the witness, unless that recovery ran on this data directory. It
   * is the survivor's own ID if the recovery ran on another copy of its data.
   */
  readonly rivalId: bigint | undefined;
}

/** A stopped member's access to its witness. Every method rejects with a `WitnessError` or an `ObjectStoreError`. */
export class WitnessFence {
  readonly #place: WitnessPlace;
  readonly #record: WitnessRecord;
  readonly #guard: CloneGuard;
  readonly #survivor: { readonly from: bigint; readonly epoch: number };
  readonly #disk: Disk;
  /** The file with the last fence that this data directory has tried to write. */
  readonly #fencePath: string;

  /** `memberDir` is the folder `member` of the data directory. `epoch` is the witness epoch at the end of the member's Raft log. */
  constructor(place: WitnessPlace, { disk, memberDir, epoch }: { disk: Disk; memberDir: string; epoch: number }) {
    this.#place = place;
    this.#record = new WitnessRecord(place);
    this.#guard = new CloneGuard(place, { disk, path: `${memberDir}/witness-token` });
    this.#survivor = { from: place.memberId, epoch };
    this.#disk = disk;
    this.#fencePath = `${memberDir}/witness-fence`;
  }

  /** Reads the record and the tokens. Writes nothing. */
  async consult(): Promise<WitnessEvidence> {
    const payload = await this.#record.read();
    const record = decodeWitnessRecord(payload);
    if (record === undefined) throw new WitnessError("damaged", "its record is corrupt, or a later release wrote it");

    const isCopy = await isOutdatedCopy(this.#guard);
    const mayLack = mayLackCommits(record, this.#survivor) || (isCopy && record.isHeld);
    const evidence = { payload, record, isCopy, mayLackCommits: mayLack, holder: undefined, rivalId: undefined };
    if (isFenced(record)) {
      const isOwn = (await readTextFile(this.#disk, this.#fencePath)) === fenceText(payload);
      return isOwn ? evidence : { ...evidence, mayLackCommits: true, rivalId: record.writer };
    }
    if (!mayLack) return evidence;

    return { ...evidence, holder: { id: record.writer, token: await this.tokenOf(record.writer) } };
  }

  /** Returns a member's token, which changes every 10 s while that member runs. It is empty if the member has written none. */
  async tokenOf(memberId: bigint): Promise<string> {
    const stored = await this.#place.store.read(objectName({ ...this.#place, memberId }, "token"));
    return new TextDecoder().decode(stored?.bytes);
  }

  /** Makes the witness refuse every later request. Returns false, and leaves the record alone, if it has changed since `consult`. */
  async fence({ payload, record, rivalId, mayLackCommits: mayLack }: WitnessEvidence): Promise<boolean> {
    if (isFenced(record) && rivalId === undefined) return true;

    const { memberId, random } = this.#place;
    const fenced = fenceWitness(record, { from: memberId, mayLack, nonce: random.below(2 ** 32) });
    // A full disk must not leave the witness unfenced. Without the file, only a repetition of this recovery needs --accept-data-loss.
    await replaceTextFile(this.#disk, { path: this.#fencePath, text: fenceText(fenced) }).catch((error: Error) => {
      if (!(error instanceof DiskError)) throw error;
    });

    const stored = await this.#record.update((current) => (equalBytes(current, payload) ? fenced : undefined));
    return equalBytes(stored, fenced);
  }
}

function fenceText(payload: Uint8Array): string {
  return `${payload.join(" ")}\n`;
}

/** Returns whether the store has a token that this data directory does not know. Rejects if the token cannot be read. */
export async function isOutdatedCopy(guard: CloneGuard): Promise<boolean> {
  try {
    await guard.verify();
    return false;
  } catch (error) {
    if (error instanceof WitnessError && error.failure === "cloned") return true;
    throw error;
  }
}
