/**
 * The stored form of a lease, which is the same as etcd's. The key is the ID as 8 big-endian bytes, and the value is a
 * leasepb.Lease. Source: etcd's lease/leasepb/lease.proto and the bucket `lease`.
 */
import { leasepb } from "@etcd-ts/proto";

/** The three durable fields of a lease. */
export interface LeaseRecord {
  readonly id: bigint;
  /** Granted time to live in seconds. */
  readonly ttl: number;
  /** The remaining TTL in seconds at the last lease checkpoint, or 0 if there is no checkpoint. */
  readonly remainingTtl: number;
}

/** Returns the backend key of a lease's record. */
export function leaseKey(id: bigint): Uint8Array {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  return key;
}

/** Encodes a lease as the value of its record in the backend. */
export function encodeLeaseRecord({ id, ttl, remainingTtl }: LeaseRecord): Uint8Array {
  return leasepb.Lease.encode({ id, ttl, remainingTtl });
}

/** Decodes the value of a lease's record in the backend. Throws `DecodeError` if it is not a lease record. */
export function decodeLeaseRecord(bytes: Uint8Array): LeaseRecord {
  const { id, ttl, remainingTtl } = leasepb.Lease.decode(bytes);
  return { id, ttl, remainingTtl };
}
