/** The member as the v3 API sees it, and the release that it emulates. */

import type { FullMember } from "../../features/index.ts";
import { compareMinor } from "../../lib/compare-minor.ts";

/** The member that the handlers serve. They read its replicated state, and change it only by proposals. */
export type V3Member = FullMember;

/** Returns whether the member reports version 3.4 or earlier, and so must respond as that version did. */
export function isOf34({ options }: Pick<V3Member, "options">): boolean {
  return compareMinor(options.version, "3.5.0") < 0;
}
