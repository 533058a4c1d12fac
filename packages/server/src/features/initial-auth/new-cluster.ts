/** Decides from the replicated state whether a cluster is new, and how far the setup of its root user has come. */
import type { Member } from "../../member/index.ts";
import { type Auth, rootName } from "../../state/auth/index.ts";

/** The requests that set up the root user, in their order. */
export type SetupStep = "authRoleAdd" | "authUserAdd" | "authUserGrantRole" | "authEnable";

/**
 * Returns whether no member has served clients yet. Missing client URLs do not prove that, because a restore resets
 * them and a journal does not store them. So the cluster must also have no data.
 */
export function isNewCluster(member: Member): boolean {
  const hasServed = member.membership.members.some(({ clientUrls }) => clientUrls.length > 0);
  return !hasServed && !hasData(member) && nextStep(member.auth) !== undefined;
}

/** Returns whether a cluster has ever had a v3 key, or holds a lease or a v2 key. */
export function hasData({ store, lessor, v2 }: Member): boolean {
  return store.currentRevision > 1 || lessor.size > 0 || v2.hasKeys;
}

/**
 * Returns the next request of the root user's setup. Returns undefined if the setup is complete, or if anything else
 * has ever changed users or roles. The auth revision shows that: it starts at 1 and counts every change, including
 * `auth disable`.
 */
export function nextStep({ store }: Auth): SetupStep | undefined {
  if (store.isEnabled) return undefined;

  const root = store.user(rootName);
  const hasRole = store.role(rootName) !== undefined;
  const isGranted = root?.roles.includes(rootName) === true;
  const stepsDone = [hasRole, root !== undefined, isGranted].filter(Boolean).length;
  if (store.revision !== 1 + stepsDone) return undefined;

  if (!hasRole) return root === undefined ? "authRoleAdd" : undefined;
  if (root === undefined) return "authUserAdd";
  return isGranted ? "authEnable" : "authUserGrantRole";
}
