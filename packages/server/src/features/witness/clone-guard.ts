/**
 * Keeps a copy of a data directory from using the original's witness. A copy has the same IDs, so it can be recognized
 * only by being out of date: each member keeps replacing a random token, first in its data directory and then, by
 * compare-and-swap, in the store. A member that does not know the store's token is an outdated copy, or sees an
 * outdated copy of the store. Of two copies, at most one can keep renewing the token.
 */

import { decodeText, encodeText } from "@etcd-ts/proto";
import { pathsInMember } from "../../member/index.ts";
import { type Clock, type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { objectName, WitnessError, type WitnessPlace } from "./witness-place.ts";
import { signOfLifeMs } from "./witness-timing.ts";

/** The member's current and next token; the store holds one of the two. An empty token stands for a missing object. */
interface Tokens {
  readonly held: string;
  readonly next: string | undefined;
}

/**
 * Maximum number of rounds in `renew`. It may need one round to finish an interrupted renewal, one to write the new
 * token, and one after a lost response.
 */
const roundsMax = 4;

/** Returns the path of a member's token file, given the folder `member` of its data directory. */
export function tokenPathIn(memberDir: string): string {
  return pathsInMember(memberDir).witnessToken;
}

/** Returns the stored token of the member of `place`, or "" if it has written none. */
export async function readToken(place: WitnessPlace): Promise<string> {
  const stored = await place.store.read(objectName(place, "token"));
  return decodeText(stored?.bytes);
}

/** Finds out from a member's token whether another process runs that member. Begin a new watch after a failure. */
export class OriginalWatch {
  /** The first token that was read, and the time from which an unchanged token shows that the original is stopped. */
  #first: { readonly token: string; readonly stoppedAtMs: number } | undefined;

  /** Reads the token of the member of `place` again. Rejects if the store fails. */
  async poll(place: WitnessPlace, clock: Clock): Promise<{ state: "running" | "stopped" | "unknown"; token: string }> {
    const startedMs = clock.nowMs();
    const token = await readToken(place);
    this.#first ??= { token, stoppedAtMs: clock.nowMs() + signOfLifeMs };

    if (token !== this.#first.token) return { state: "running", token };
    return { state: startedMs >= this.#first.stoppedAtMs ? "stopped" : "unknown", token };
  }
}

/** Renews and verifies one member's token in one witness store. */
export class CloneGuard {
  readonly #place: WitnessPlace;
  readonly #name: string;
  readonly #disk: Disk;
  readonly #path: string;
  #tokens: Tokens | undefined;

  /** `path` is the local file in which this member stores its witness tokens. */
  constructor(place: WitnessPlace, { disk, path }: { readonly disk: Disk; readonly path: string }) {
    this.#place = place;
    this.#name = objectName(place, "token");
    this.#disk = disk;
    this.#path = path;
  }

  /**
   * Replaces the member's token with a new one that no copy of the data directory knows. Rejects with the
   * `WitnessError` `cloned` if the store has a token that this member does not know.
   */
  async renew(): Promise<void> {
    const { store, random } = this.#place;
    let drawn: string | undefined;
    for (let round = 0; round < roundsMax; round++) {
      const { token, version, tokens } = await this.#read();
      if (token === drawn) return;
      let { next } = tokens;
      // An earlier write of the token `next` may still reach the store, so keep writing the same token until the store
      // has it.
      if (next === undefined || token === next) {
        next = drawn = formatId(random.uint64());
        const text = `${formatId(this.#place.witnessId)} ${token} ${next}\n`;
        await replaceTextFile(this.#disk, { path: this.#path, text });
        this.#tokens = { held: token, next };
      }
      const isStored = await store.swap(this.#name, { expected: version, bytes: encodeText(next) });
      if (isStored && next === drawn) return;
    }
    throw new WitnessError("contended", `${store.url} rejected every write of ${this.#name}`);
  }

  /** Takes a token in the store for this data directory's own, so that the next renewal replaces it. */
  adopt(token: string): void {
    this.#tokens = { held: token, next: undefined };
  }

  /** Rejects with the `WitnessError` `cloned` if the store's token is unknown. Writes nothing. */
  async verify(): Promise<void> {
    await this.#read();
  }

  async #read(): Promise<{ token: string; version: string | undefined; tokens: Tokens }> {
    const { store } = this.#place;
    this.#tokens ??= await this.#load();
    const before = this.#tokens;
    const stored = await store.read(this.#name);
    const token = decodeText(stored?.bytes);
    // Use the latest `#tokens`, because a renewal may have changed them during the read.
    const tokens = this.#tokens;
    if ([before.held, tokens.held, tokens.next].includes(token)) return { token, version: stored?.version, tokens };
    if (stored === undefined) throw new WitnessError("missing", `${this.#name} at ${store.url} is missing`);
    throw new WitnessError(
      "cloned",
      `${this.#name} at ${store.url} does not match ${this.#path}: either this data directory is a clone ` +
        "or a restored copy, or a clone has used the witness, or the witness was restored",
    );
  }

  async #load(): Promise<Tokens> {
    const [witnessId, held = "", next] = ((await readTextFile(this.#disk, this.#path)) ?? "").trimEnd().split(" ");
    return witnessId === formatId(this.#place.witnessId) ? { held, next } : { held: "", next: undefined };
  }
}
