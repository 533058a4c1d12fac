/** Decides what an import does with each key. A key that does not differ is never written, whatever the policy. */
import type { KeyFile } from "../formats/index.ts";
import { hasPrefix } from "../keys/index.ts";
import { differs, type KeyChange } from "./pair-keys.ts";

/**
 * The ways in which an import can treat a key that has a lease in the file or in the cluster. `skip` leaves the key
 * alone. `ttl` writes it with the lease that it has in the cluster, or else with a new lease of the file's TTL.
 * `permanent` writes it without a lease.
 */
export const leasePolicies = ["skip", "ttl", "permanent"] as const;

/** The choices that the user has made for an import. */
export interface ImportPolicy {
  /** Whether keys that the file lacks are deleted. */
  readonly prunes: boolean;
  readonly leased: (typeof leasePolicies)[number];
}

/**
 * The action that an import takes for one key. `ignore` is for a key that only the cluster has, unless the import
 * prunes.
 */
export type ImportStep =
  | { readonly kind: "unchanged" | "ignore" }
  | { readonly kind: "skip"; readonly reason: string }
  | {
      readonly kind: "write";
      readonly change: KeyChange;
      /**
       * If set, the TTL of a new lease that the caller must grant, and use in place of the file's lease ID in
       * `change.target`.
       */
      readonly grantTtl?: number;
    };

/**
 * Returns what an import does with one key. `pair.current` is the key in the cluster, and `pair.target` is the key in
 * the file.
 */
export function planImport(pair: KeyChange, { prunes, leased }: ImportPolicy): ImportStep {
  const { current, target } = pair;
  const liveLease = current?.lease ?? 0n;
  if (target === undefined && !prunes) return { kind: "ignore" };
  if (!differs(pair)) return { kind: "unchanged" };
  if (leased === "permanent") return writeWithLease(pair, 0n);

  if (liveLease !== 0n) {
    if (leased === "skip") return { kind: "skip", reason: "it has a lease in the cluster" };
    return writeWithLease(pair, liveLease);
  }
  if (target === undefined || target.lease === 0n) return { kind: "write", change: pair };

  if (leased === "skip") return { kind: "skip", reason: "it has a lease in the file" };
  if (target.ttl === undefined) return { kind: "skip", reason: "the file lacks the TTL of its lease" };
  if (target.ttl === 0) return { kind: "skip", reason: "its lease had expired" };
  return { kind: "write", change: pair, grantTtl: target.ttl };
}

/**
 * Returns the reason why pruning `prefix` is unsafe, if the file may lack keys that its source had. Otherwise returns
 * undefined.
 */
export function pruneProblem(file: KeyFile, prefix: Uint8Array): string | undefined {
  if (file.partialReason !== undefined) return file.partialReason;

  const exported = file.header?.prefix ?? file.exportedPrefix;
  if (exported === undefined || hasPrefix(prefix, exported)) return undefined;

  // An edit may have moved the keys to another prefix. It does not make the file an export of a wider prefix.
  const isMoved = file.header?.prefix === undefined && !hasPrefix(exported, prefix);
  return isMoved ? undefined : "the file is an export of a narrower or different prefix";
}

function writeWithLease(pair: KeyChange, lease: bigint): ImportStep {
  const change = { ...pair, target: pair.target && { ...pair.target, lease } };
  return differs(change) ? { kind: "write", change } : { kind: "unchanged" };
}
