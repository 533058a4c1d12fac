/** The rules by which `doctor` and `etcdutl recover` recommend a choice for the survivor of a quorum loss. */

/** The facts about a survivor that does not wait. */
export interface AdviceEvidence {
  /** The verdict on `--keep this`. It is `unknown` if it depends on a witness that only `etcdutl recover` can watch. */
  readonly plan: "allowed" | "refused" | "unknown";
  /** Whether the backup is known to have writes that the survivor lacks. */
  readonly isBackupAhead: boolean;
}

/** The choice to recommend, or `list` if the operator must first run `etcdutl recover` without one. */
export type AdviceDecision = "this" | "cluster" | "backup" | "list";

/**
 * Recommends the data that has the most writes, and can be kept. It recommends nothing while other members may have
 * committed writes with the witness.
 */
export function keepMost({ plan, isBackupAhead }: AdviceEvidence): AdviceDecision {
  if (plan === "unknown") return "list";
  if (isBackupAhead) return "backup";
  return plan === "allowed" ? "this" : "cluster";
}
