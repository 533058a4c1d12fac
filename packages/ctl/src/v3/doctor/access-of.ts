/**
 * Collects the connection flags of an `etcdctl doctor` run, so that the commands it suggests can connect in the same
 * way.
 */
import { type DoctorAccess, shellWord } from "@etcd-ts/server";
import { overrideEndpointsFlag, variableOf } from "../global-flags.ts";
import type { Session } from "../session.ts";

const repeatedFlags = ["cacert", "cert", "key", "insecure-transport", "insecure-skip-tls-verify", "dial-timeout"];

/**
 * Returns the session's connection flags. It leaves out secrets, and flags that would conflict with an environment
 * variable.
 */
export async function accessOf(session: Session): Promise<DoctorAccess> {
  const { auth } = await session.cluster();
  const isInEnvironment = (name: string) => session.shell.env[variableOf(name)] !== undefined;
  const isTyped = (name: string) => session.flags.isSet(name) && !isInEnvironment(name);

  const flags = repeatedFlags.filter(isTyped).map((name) => shellWord(`--${name}=${session.flags.describe(name)}`));

  // Both flags below prompt for the password or token, so that the printed command contains no secret.
  const usesPassword = auth !== undefined && "password" in auth;
  if (usesPassword && isTyped("user")) flags.push(shellWord(`--user=${auth.username}`));
  if (isTyped("auth-jwt-token")) flags.push(`--auth-jwt-token="$(printf 'Token: ' >&2; head -n 1)"`);

  // If an environment variable sets the endpoints, a suggested command must override it. A command without endpoints
  // would go to another cluster when it is run from a shell that lacks the variable.
  const mustOverride = isInEnvironment("endpoints") || isInEnvironment("discovery-srv");
  const endpointsFlag = mustOverride ? `--${overrideEndpointsFlag.name}` : "--endpoints";

  return { endpointsFlag, flags, usesPassword, hasTimeout: isInEnvironment("command-timeout") };
}
