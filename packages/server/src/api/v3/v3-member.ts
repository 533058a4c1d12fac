/** The member type of the v3 API, and a check for whether the member emulates etcd 3.4. */

import type { FullMember } from "../../features/index.ts";
import { compareMinor } from "../../lib/compare-minor.ts";

/**
 * The member behind the v3 handlers. The handlers read its replicated state directly, but change that state only by
 * proposals.
 */
export type V3Member = FullMember;

/** Returns whether the member reports version 3.4 or earlier, and so must respond as that version did. */
export function isOf34({ options }: Pick<V3Member, "options">): boolean {
  return compareMinor(options.version, "3.5.0") < 0;
}
