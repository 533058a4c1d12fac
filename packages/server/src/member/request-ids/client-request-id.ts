/**
 * The name of a write that carries a request ID, as the header of its log entry stores it (ADR 0037). It is a stored
 * format:
 *
 *   | bytes    | content                                                                       |
 *   | 0 to 15  | the client's request ID                                                       |
 *   | 16 to 19 | the CRC-32C of the request type and message, which detects a reused ID        |
 *   | 20 to 25 | the log index of the client's position                                        |
 *   | 26 to 31 | the revision of the client's position                                         |
 *
 * Integers are little-endian. A later release may append bytes.
 */
import { allocateBytes } from "@etcd-ts/proto";
import { updateCrc32c } from "../../storage/wal/index.ts";

/** An encoded name of at least `nameBytes`. */
export type ClientRequestId = Uint8Array;

/** The size of an encoded name. */
export const nameBytes = 32;
/** The highest index or revision that a name can hold. */
export const positionMax = 2 ** 48 - 1;

const idDigits = 32;
const digestAt = 16;
const indexAt = 20;
const revisionAt = 26;
const hyphen = 0x2d;
/** The value of each ASCII character as a hexadecimal digit, or -1. */
const digitValues = Int8Array.from({ length: 128 }, (_, code) =>
  "0123456789abcdef".indexOf(String.fromCharCode(code).toLowerCase()),
);

/** The requests that may carry an ID, and the number with which each one's digest starts. */
const digestSeeds = { put: 1, deleteRange: 2, txn: 3, leaseGrant: 4, leaseRevoke: 5 } as const;

/** A type of request that may carry an ID. */
export type FieldWithId = keyof typeof digestSeeds;

/** A point in a cluster's history. Every copy of a request comes after the position that its client sent. */
export interface LogPosition {
  readonly index: number;
  readonly revision: number;
}

/** A write as its client sent it. */
export interface WriteWithId {
  readonly id: string;
  readonly position: LogPosition;
  readonly field: FieldWithId;
  readonly message: Uint8Array;
}

/** Returns the name of a write, or undefined if its ID is not 32 hexadecimal digits. Hyphens are ignored. */
export function encodeRequestId({ id, position, field, message }: WriteWithId): ClientRequestId | undefined {
  const name = allocateBytes(nameBytes);
  if (!writeId(name, id)) return undefined;

  writeInteger(name, digestAt, updateCrc32c(digestSeeds[field], message, 0, message.length));
  writeWideInteger(name, indexAt, position.index);
  writeWideInteger(name, revisionAt, position.revision);
  return name;
}

/** Returns the 32-bit word with this number. Words 0 to 3 are the ID. */
export function wordOf(name: ClientRequestId, word: number): number {
  return readInteger(name, 4 * word);
}

/** Returns the checksum of the request's type and message. */
export function digestOf(name: ClientRequestId): number {
  return readInteger(name, digestAt);
}

/** Returns the position that the client sent. */
export function positionOf(name: ClientRequestId): LogPosition {
  return { index: readWideInteger(name, indexAt), revision: readWideInteger(name, revisionAt) };
}

/** Returns a string that identifies the ID, for use as a key. */
export function keyOf(name: ClientRequestId): string {
  const unit = (at: number) => name[at]! | (name[at + 1]! << 8);
  return String.fromCharCode(unit(0), unit(2), unit(4), unit(6), unit(8), unit(10), unit(12), unit(14));
}

function writeId(name: ClientRequestId, id: string): boolean {
  let digits = 0;
  let byte = 0;

  for (let at = 0; at < id.length; at++) {
    const code = id.charCodeAt(at);
    if (code === hyphen) continue;

    const value = digitValues[code] ?? -1;
    if (value < 0 || digits === idDigits) return false;
    byte = ((byte << 4) | value) & 0xff;
    name[digits++ >> 1] = byte;
  }
  return digits === idDigits;
}

function writeInteger(name: ClientRequestId, at: number, value: number): void {
  for (let i = 0; i < 4; i++) name[at + i] = value >>> (8 * i);
}

function writeWideInteger(name: ClientRequestId, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  writeInteger(name, at, value);
  name[at + 4] = high;
  name[at + 5] = high >>> 8;
}

function readInteger(name: ClientRequestId, at: number): number {
  return name[at]! | (name[at + 1]! << 8) | (name[at + 2]! << 16) | (name[at + 3]! << 24);
}

function readWideInteger(name: ClientRequestId, at: number): number {
  return (readInteger(name, at) >>> 0) + (name[at + 4]! | (name[at + 5]! << 8)) * 2 ** 32;
}
