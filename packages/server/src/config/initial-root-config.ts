/** Reads the flags that give a new cluster its root user, and refuses settings with which nobody could log in. */

import { isSecure, quote } from "../state/membership/index.ts";
import { ConfigError } from "./config-error.ts";
import { type Environment, rootVariables } from "./environment.ts";
import type { Settings } from "./settings.ts";

/** The root user of a new cluster. */
export interface InitialRootConfig {
  /** The path of the file with root's password. Without a password, root can log in only with a client certificate. */
  readonly passwordFile: string | undefined;
  /** Returns the password from the environment, in place of a file. It is a function so that no log can print it. */
  readonly password?: () => string;
}

/** Returns the root user of a new cluster, or undefined if it starts without authentication. */
export function readInitialRoot(
  settings: Settings,
  { warn, env }: { readonly warn: (line: string) => void; readonly env: Environment },
): InitialRootConfig | undefined {
  const method = settings.text("initial-root-auth");
  const passwordFile = settings.text("initial-root-password-file") || env[rootVariables.file] || undefined;
  const password = (passwordFile === undefined && env[rootVariables.password]) || undefined;
  const hasPassword = passwordFile !== undefined || password !== undefined;
  if (method === "" && !hasPassword) return undefined;

  if (method !== "" && method !== "certificate") {
    const advice = 'use "certificate", or --initial-root-password-file for a password';
    throw new ConfigError(`unknown --initial-root-auth ${quote(method)}: ${advice}`);
  }
  const lockout = method === "" ? undefined : certificateLockout(settings, hasPassword);
  if (lockout !== undefined) throw new ConfigError(`--initial-root-auth certificate ${lockout}`);

  if (settings.text("replica-of") !== "") {
    warn("--initial-root-auth and --initial-root-password-file are ignored: a replica has the users of its primary");
    return undefined;
  }
  return password === undefined ? { passwordFile } : { passwordFile, password: () => password };
}

/**
 * Returns an error message that names the missing setting if root could not log in with a certificate; otherwise
 * undefined.
 */
function certificateLockout(settings: Settings, hasPassword: boolean): string | undefined {
  if (!settings.switch("client-cert-auth"))
    return "needs --client-cert-auth: without it, a certificate identifies no user, and root could not log in";
  if (hasPassword) return undefined;

  if (!settings.urls("listen-client-urls").some(isSecure))
    return "needs an https URL in --listen-client-urls: without TLS, root could not present its certificate";

  const allowedNames = settings.list("client-cert-allowed-cn");
  if (allowedNames.length > 0 && !allowedNames.includes("root"))
    return "needs root in --client-cert-allowed-cn: otherwise, root's certificate would be rejected";

  const allowedUris = settings.list("client-cert-allowed-uri");
  const allowsOnlyWorkloads = allowedUris.length > 0 && allowedUris.every((uri) => uri.startsWith("spiffe:"));
  if (settings.switch("client-cert-spiffe") && allowsOnlyWorkloads)
    return (
      "needs --initial-root-password-file here: with these --client-cert-allowed-uri, " +
      "every certificate logs in by its SPIFFE ID, and none as root"
    );
  return undefined;
}
