/** Derives from a stored record what the key index holds about a key. */
import { KeyValue } from "@etcd-ts/proto";
import type { KeyState } from "../key-index/leaf.ts";

/** Returns the state of a live key whose record was stored at the sub revision `sub`. */
export function stateOfRecord(record: Uint8Array, sub: number): KeyState {
  const { key, createRevision, modRevision, version, value, lease } = KeyValue.decode(record);
  const bytes = key.length + value.length;
  return { createRevision, modRevision, version, sub, dead: false, leased: lease !== 0n, bytes };
}
