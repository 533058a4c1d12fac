/**
 * Grants a permission so that it replaces the role's earlier permission for the same range. Applying a grant replaces
 * only the role's first permission with that start key, and otherwise adds one, so a lower permission would have no
 * effect (etcd-io/etcd#21845). That result is shared with Go members and with stored logs, and cannot change. So the
 * old permission is revoked first, with an entry that every release applies alike.
 */
import { AuthRoleGrantPermissionRequest, AuthRoleRevokePermissionRequest, authpb, etcdError } from "@etcd-ts/proto";
import { equalBytes } from "../../lib/bytes.ts";
import type { ProposeOptions } from "../../member/index.ts";
import type { AppliedResponses } from "../../state/apply/index.ts";
import { nobody } from "../../state/auth/index.ts";
import { caughtUp } from "./log-in.ts";
import type { V3Member } from "./v3-member.ts";

/** Maximum number of attempts. An attempt fails only if the role is changed concurrently. */
const attemptsMax = 3;

type Granted = AppliedResponses["authRoleGrantPermission"];

/** Proposes a grant, and resolves once the role has no more than that permission for its range. */
export async function grantPermission(
  member: V3Member,
  request: AuthRoleGrantPermissionRequest,
  options: ProposeOptions,
): Promise<Granted> {
  const { name, perm } = request;
  if (perm === undefined) return propose(member, { request, revokesFirst: false }, options);

  const withSameKey = () => member.auth.store.role(name)?.keyPermission.filter(({ key }) => equalBytes(key, perm.key));
  const isSameRange = ({ rangeEnd }: authpb.Permission) => equalBytes(rangeEnd, perm.rangeEnd);
  const allowsMore = (held: authpb.Permission) =>
    isSameRange(held) && held.permType !== perm.permType && perm.permType !== authpb.PermissionType.READWRITE;

  await caughtUp(member);

  // Configuration management repeats its grants on every run. A new auth revision would outdate every JWT.
  const held = withSameKey()?.filter(isSameRange) ?? [];
  const isHeld = held.length > 0 && held.every(({ permType }) => permType === perm.permType);
  if (isHeld && member.auth.authorizer.refusalUnlessRoot(options.by ?? nobody) === undefined)
    return { header: member.currentHeader() };

  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    // The order of permissions with the same key is not relied on, because Go etcd sorts them with an unstable
    // algorithm.
    const before = withSameKey() ?? [];
    const revokesFirst = before.length > 1 && before.some(allowsMore);
    const response = await propose(member, { request, revokesFirst }, options);

    const after = withSameKey() ?? [];
    if (!after.some(allowsMore) && (!revokesFirst || after.some(isSameRange))) return response;
  }

  throw etcdError("invalidAuthMgmt", { detail: `role ${name} is being changed concurrently; check it and try again` });
}

/**
 * Proposes the revocation and the grant in one turn. They then share a batch, so the role's users keep the access that
 * remains.
 */
async function propose(
  member: V3Member,
  { request, revokesFirst }: { request: AuthRoleGrantPermissionRequest; revokesFirst: boolean },
  options: ProposeOptions,
): Promise<Granted> {
  const { name: role, perm } = request;
  let refusal: Error | undefined;
  const revoked = new Promise<void>((resolve) => {
    if (!revokesFirst || perm === undefined) return resolve();

    const raw = AuthRoleRevokePermissionRequest.encode({ role, key: perm.key, rangeEnd: perm.rangeEnd });
    const done = (error: Error | undefined) => {
      refusal = error;
      resolve();
    };
    member.propose("authRoleRevokePermission", raw, done, options);
  });
  // This is set only if the revocation was not even queued. The caller detects a later failure from the role's state.
  if (refusal !== undefined) throw refusal;

  const response = await new Promise<Granted>((resolve, reject) => {
    const raw = AuthRoleGrantPermissionRequest.encode(request);
    const done = (error: Error | undefined, granted?: Granted) => (granted ? resolve(granted) : reject(error));
    member.propose("authRoleGrantPermission", raw, done, options);
  });
  await revoked;
  return response;
}
