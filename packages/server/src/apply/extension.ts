/**
 * Log entries that only etcd-ts knows. They share one field of InternalRaftRequest, and name their kind. Members advertise the kinds
 * that they can apply on every peer connection, and are never sent any other (`entry-forms.ts`).
 *
 * To add a kind: list it in `extensionKinds`, register its applier with `StateMachine.extend` before the member runs, check
 * `Member.refusalOfExtension`, and propose `encodeExtension(kind, payload)` as the field `extension`. A change of a payload that
 * an earlier release would misread needs a new kind.
 */
import { ExtensionRequest } from "@etcd-ts/proto";
import type { EntryOrigin } from "./auth-machine.ts";

/** The kinds that this release can apply. */
export const extensionKinds = ["quota", "replica", "write-bytes"] as const;

/** The name of a kind of entry. */
export type ExtensionKind = (typeof extensionKinds)[number];

/** Applies a payload deterministically and returns the proposer's response. Throws an `EtcdError` to reject it on every member. */
export type ExtensionApplier = (payload: Uint8Array, from: EntryOrigin) => unknown;

/** Encodes the request to propose as the field `extension`. */
export function encodeExtension(kind: ExtensionKind, payload: Uint8Array): Uint8Array {
  return ExtensionRequest.encode({ kind, payload });
}
