/**
 * Joins a HEADERS frame with its CONTINUATION frames. No other frame may come between them (RFC 9113 section 4.3).
 * Their number and total size are limited, to prevent the CONTINUATION flood attack of 2024.
 */
import type { WireLimits } from "./limits.ts";

/** A partially received header block (field section). */
export class HeaderAssembly {
  readonly id: number;
  readonly endStream: boolean;
  readonly startedMs: number;
  readonly #parts: Uint8Array[];
  #sizeBytes: number;

  constructor(start: { id: number; endStream: boolean; startedMs: number; part: Uint8Array }) {
    this.id = start.id;
    this.endStream = start.endStream;
    this.startedMs = start.startedMs;
    this.#parts = [start.part];
    this.#sizeBytes = start.part.length;
  }

  /** Adds a CONTINUATION payload; returns false if the block exceeds the limits. */
  add(part: Uint8Array, limits: WireLimits): boolean {
    this.#parts.push(part);
    this.#sizeBytes += part.length;
    return this.#parts.length - 1 <= limits.continuationCountMax && this.#sizeBytes <= limits.headerBlockSizeMax;
  }

  /** Returns the complete header block as one array. */
  join(): Uint8Array {
    const whole = new Uint8Array(this.#sizeBytes);
    let at = 0;
    for (const part of this.#parts) {
      whole.set(part, at);
      at += part.length;
    }
    return whole;
  }
}
