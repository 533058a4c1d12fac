/**
 * Decides when to zero more space after the records of the last segment. An fsync of zeroed space is faster and writes
 * less than an fsync that extends the file, because it changes no file system metadata. But every zero is one more byte
 * written to the device. So space is zeroed in small steps, as fast as records use it up, and not at all while the
 * writes are large: their zeros would cost more than their fsyncs save.
 */

/** The unit in which a segment's file grows, during a write and by zeroing. */
export const pageBytes = 4096;
const stepBytesMax = 1024 * 1024;
/** The average size of a synced write from which space is no longer zeroed. */
const largeWriteBytes = 32 * 1024;
/** The weight of one write in the moving average. */
const weight = 1 / 16;

/** Returns the number of bytes that are zeroed at a time, which is also the initial size of a segment. */
export function zeroingStepOf(segmentSizeBytes: number): number {
  return Math.min(stepBytesMax, Math.ceil(segmentSizeBytes / 4));
}

/** Returns the size of a segment's file after one more step of zeros. That step ends with a page. */
export function sizeAfterZeroing(sizeBytes: number, segmentSizeBytes: number): number {
  const stepBytes = zeroingStepOf(segmentSizeBytes);
  const endBytes = sizeBytes + stepBytes;
  return Math.min(stepBytes > pageBytes ? endBytes - (endBytes % pageBytes) : endBytes, segmentSizeBytes);
}

/** Tracks the zeroed space of a WAL's last segment, and the size of its writes. */
export class ZeroedSpace {
  readonly #segmentSizeBytes: number;
  readonly #stepBytes: number;
  /** The offset up to which the segment has been zeroed. */
  #endBytes: number;
  #averageWriteBytes = 0;

  /** `endBytes` is the current size of the last segment. */
  constructor({ segmentSizeBytes, endBytes }: { segmentSizeBytes: number; endBytes: number }) {
    this.#segmentSizeBytes = segmentSizeBytes;
    this.#stepBytes = zeroingStepOf(segmentSizeBytes);
    this.#endBytes = endBytes;
  }

  /** Notes that a new segment, with one step of zeros, has become the last one. */
  startSegment(): void {
    this.#endBytes = this.#stepBytes;
  }

  /**
   * Notes a synced write of `bytes` that ended at `offset`. Returns the size to which the caller should now extend the
   * segment with zeros, or undefined if no step is due. A step is returned only once, so a failed one is not repeated.
   */
  afterSync(offset: number, bytes: number): number | undefined {
    this.#averageWriteBytes += (bytes - this.#averageWriteBytes) * weight;
    if (this.#averageWriteBytes >= largeWriteBytes || this.#endBytes - offset > this.#stepBytes / 8) return undefined;

    const sizeBytes = Math.max(offset, this.#endBytes);
    if (sizeBytes >= this.#segmentSizeBytes) return undefined;

    this.#endBytes = sizeAfterZeroing(sizeBytes, this.#segmentSizeBytes);
    return this.#endBytes;
  }
}
