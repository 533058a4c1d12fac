/**
 * Flow control for the records of one connection or call. When asked, the receiver confirms that it has handled all
 * earlier records.
 */
import { assert } from "../../../lib/assert.ts";
import type { Channel } from "./channel.ts";

/** Limits the number of bytes that one sender has sent and that the receiver has not yet confirmed. */
export class SendWindow<Outgoing> {
  readonly #channel: Pick<Channel<never, Outgoing>, "send" | "isCongested">;
  readonly #confirm: Outgoing;
  #sizeBytes: number;
  /** For each unanswered confirmation request, the total number of bytes that had been sent before it. */
  readonly #asked: number[] = [];
  #sentBytes = 0;
  #confirmedBytes = 0;

  /**
   * `confirm` is the record that asks for a confirmation. It is sent after every half window of bytes, and on
   * backpressure.
   */
  constructor(
    channel: Pick<Channel<never, Outgoing>, "send" | "isCongested">,
    { confirm, sizeBytes }: { confirm: NoInfer<Outgoing>; sizeBytes: number },
  ) {
    this.#channel = channel;
    this.#confirm = confirm;
    this.#sizeBytes = sizeBytes;
  }

  /**
   * Counts bytes that were just sent. Returns false on backpressure, in which case the sender must wait until
   * `onConfirmed` returns true.
   */
  spend(sizeBytes: number, newSizeBytes = this.#sizeBytes): boolean {
    this.#sizeBytes = newSizeBytes;
    this.#sentBytes += sizeBytes;

    const hasRoom = this.#hasRoom && !this.#channel.isCongested;
    if (!hasRoom || 2 * this.#unaskedBytes >= this.#sizeBytes) {
      this.#asked.push(this.#sentBytes);
      this.#channel.send(this.#confirm);
    }
    return hasRoom;
  }

  /** Handles a confirmation, and returns whether more may be sent. */
  onConfirmed(): boolean {
    const confirmedBytes = this.#asked.shift();
    assert(confirmedBytes !== undefined, "a thread sent a confirmation that was not requested");

    this.#confirmedBytes = confirmedBytes;
    return this.#hasRoom;
  }

  get #hasRoom(): boolean {
    return this.#sentBytes - this.#confirmedBytes < this.#sizeBytes;
  }

  get #unaskedBytes(): number {
    return this.#sentBytes - (this.#asked.at(-1) ?? this.#confirmedBytes);
  }
}
