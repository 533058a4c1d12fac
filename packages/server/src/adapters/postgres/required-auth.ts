/** libpq's `require_auth`: the authentication methods that a server may ask for. */

const methods = ["password", "md5", "gss", "sspi", "scram-sha-256", "oauth", "none"] as const;

/** An authentication method, as `require_auth` names it. `none` stands for a server that asks for nothing. */
export type AuthMethod = (typeof methods)[number];

/**
 * Returns the methods that a value of `require_auth` allows: those listed, or all others if each is negated with `!`.
 * Without a value, all are allowed. Returns undefined if the value is invalid.
 */
export function allowedAuthMethods(value: string | undefined): readonly AuthMethod[] | undefined {
  if (value === undefined) return methods;

  const words = value.split(",");
  const prefix = value.startsWith("!") ? "!" : "";
  const listed = methods.filter((method) => words.includes(prefix + method));
  if (listed.length !== words.length) return undefined;

  return prefix === "" ? listed : methods.filter((method) => !listed.includes(method));
}
