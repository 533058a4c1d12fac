// Writes the protobuf wire format backward, from the end of the buffer.
//
// Every function writes its value so that it ends at `end`, and returns its start offset. A nested message is written
// before its length prefix, so nothing is measured twice. The caller allocates the space: the generated size functions
// count exactly what is written here.

const scratch = new BigInt64Array(1);
const halves = new Int32Array(scratch.buffer);
const littleEndian = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1;
const lowHalf = littleEndian ? 0 : 1;
const highHalf = littleEndian ? 1 : 0;

/** Maximum number of bytes to copy with a loop. Up to this size, a loop is faster than `Uint8Array.set`. */
const loopSizeMax = 24;

/** Size of a slab. Small arrays share a slab, because allocating a buffer costs more than filling it. */
const slabSizeBytes = 16_384;
/**
 * Maximum size in bytes of a typed array whose content V8 stores on the JavaScript heap, which is cheaper than a slab.
 */
const heapSizeMax = 64;
let slab = new ArrayBuffer(0);
let slabUsed = slabSizeBytes;

/**
 * Allocates a zeroed array. An array of up to 4 KiB may be a view of a shared 16 KiB slab, which it keeps alive. Slab
 * memory is never reused.
 */
export function allocateBytes(size: number): Uint8Array {
  if (size <= heapSizeMax || size > slabSizeBytes / 4) return new Uint8Array(size);
  if (slabUsed + size > slabSizeBytes) {
    slab = new ArrayBuffer(slabSizeBytes);
    slabUsed = 0;
  }
  const start = slabUsed;
  slabUsed += size;
  return new Uint8Array(slab, start, size);
}

/** Returns the size of an unsigned 32-bit varint. */
export function sizeOfVarint32(value: number): number {
  // The computation has no branches, because V8 would deoptimize the function the first time that a growing index took
  // a new branch.
  return ((38 - Math.clz32(value | 1)) / 7) | 0;
}

/** Returns the size of a 64-bit varint given as a safe integer; a negative one takes ten bytes. */
export function sizeOfVarint(value: number): number {
  if (value < 0) return 10;
  if (value < 0x1_0000_0000) return sizeOfVarint32(value);
  if (value < 0x8_0000_0000) return 5;
  if (value < 0x400_0000_0000) return 6;
  return value < 0x2_0000_0000_0000 ? 7 : 8;
}

/** Returns the size of a 64-bit varint given as a bigint. */
export function sizeOfVarintBig(value: bigint): number {
  scratch[0] = value;
  return sizeOfHalves(halves[lowHalf]!, halves[highHalf]!);
}

function sizeOfHalves(lo: number, hi: number): number {
  if (hi === 0) return sizeOfVarint32(lo);
  const bits = 64 - Math.clz32(hi);
  return Math.ceil(bits / 7);
}

/** Writes an unsigned 32-bit varint so that it ends at `end`; returns its start offset. */
export function writeVarint32(bytes: Uint8Array, end: number, value: number): number {
  if (value < 0x80) {
    bytes[end - 1] = value;
    return end - 1;
  }

  const start = end - sizeOfVarint32(value);
  let rest = value;
  for (let at = start; at < end - 1; at++) {
    bytes[at] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }

  bytes[end - 1] = rest;
  return start;
}

/** Writes a safe integer as a 64-bit varint so that it ends at `end`; returns its start offset. */
export function writeVarint(bytes: Uint8Array, end: number, value: number): number {
  if (value >= 0 && value <= 0x7fff_ffff) return writeVarint32(bytes, end, value);
  return writeHalves(bytes, end, value | 0, Math.floor(value / 0x1_0000_0000) | 0);
}

/** Writes a 64-bit varint given as a bigint. */
export function writeVarintBig(bytes: Uint8Array, end: number, value: bigint): number {
  scratch[0] = value;
  return writeHalves(bytes, end, halves[lowHalf]!, halves[highHalf]!);
}

// The parameters are positional, because an options object would have to be allocated for every integer written.
// The halves stay signed: with unsigned ones, V8 deoptimizes every caller again and again ("not int32").
function writeHalves(bytes: Uint8Array, end: number, low: number, high: number): number {
  let lo = low;
  let hi = high;
  const start = end - sizeOfHalves(lo, hi);

  let at = start;
  while ((hi | (lo >>> 7)) !== 0) {
    bytes[at++] = (lo & 0x7f) | 0x80;
    lo = (lo >>> 7) | (hi << 25);
    hi = (hi >>> 7) | 0;
  }

  bytes[at] = lo;
  return start;
}

/** Writes length-prefixed bytes so that they end at `end`; returns their start offset. */
export function writeBytes(bytes: Uint8Array, end: number, value: Uint8Array): number {
  return writeVarint32(bytes, writeRaw(bytes, end, value), value.length);
}

/** Writes bytes without their length. */
export function writeRaw(bytes: Uint8Array, end: number, value: Uint8Array): number {
  const size = value.length;
  const start = end - size;
  if (size <= loopSizeMax) for (let i = 0; i < size; i++) bytes[start + i] = value[i]!;
  else bytes.set(value, start);
  return start;
}
