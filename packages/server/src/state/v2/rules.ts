/**
 * Describes how etcd releases differ in the way a v2 request changes the tree. A request in the log names its release
 * only if the release affects the result, so that all other requests mean the same to every member, including Go etcd
 * members.
 */

/** The rules for changing the v2 tree in which releases before 2.0 differ from later releases. */
export interface TreeRules {
  /** Whether in-order keys are padded with zeros to 20 digits, so that they sort correctly as text. */
  readonly paddedKeys: boolean;
  /** Whether an update or compare-and-swap without a TTL keeps the node's current TTL. */
  readonly keepsTtl: boolean;
  /** Whether an update with an empty value keeps the node's value and modified index. */
  readonly keepsValue: boolean;
}

const current: TreeRules = { paddedKeys: true, keepsTtl: false, keepsValue: false };

const byDialect: Readonly<Record<string, TreeRules>> = {
  "0.2": { paddedKeys: false, keepsTtl: true, keepsValue: true },
  "0.3": { paddedKeys: false, keepsTtl: true, keepsValue: false },
  "0.4": { paddedKeys: false, keepsTtl: false, keepsValue: false },
};

/** Returns the rules for a request's dialect. An unknown dialect gets the current rules. */
export function rulesOf(dialect: string | undefined): TreeRules {
  if (dialect === undefined || !Object.hasOwn(byDialect, dialect)) return current;
  return byDialect[dialect] ?? current;
}
