/** The flag `--auth-token`: `simple`, or `jwt` followed by comma-separated options. Source: etcd's auth/options.go. */
import { parseGoDuration } from "../lib/go-duration.ts";
import type { SigningConfig } from "../ports/index.ts";
import { ConfigError } from "./config-error.ts";

/** The kind of token that users get when they log in. With `none`, only certificates authenticate them. */
export type AuthTokenConfig =
  | { readonly kind: "simple" | "none" }
  | { readonly kind: "jwt"; readonly signing: SigningConfig; readonly unknownOptions: readonly string[] };

const ttlMsDefault = 300_000;
const methods: ReadonlySet<string> = new Set([
  ...["HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512"],
  ...["ES256", "ES384", "ES512", "EdDSA"],
]);
const optionNames: ReadonlySet<string> = new Set(["sign-method", "pub-key", "priv-key", "ttl"]);

/** Parses the flag. Rejects the values that etcd rejects, with the reason. */
export function parseAuthToken(text: string): AuthTokenConfig {
  const invalid = (why: string) => new ConfigError(`auth: invalid auth options: ${why}`);
  const [kind = "", ...pairs] = text.split(",");
  const options = new Map<string, string>();
  for (const pair of pairs) {
    const [name = "", value, ...more] = pair.split("=");
    if (value === undefined || more.length > 0) throw invalid(`${JSON.stringify(pair)} is not of the form name=value`);
    if (options.has(name)) throw invalid(`${name} is given twice`);
    options.set(name, value);
  }
  if (kind === "simple" || kind === "") return { kind: kind === "" ? "none" : kind };
  if (kind !== "jwt") throw invalid(`unknown token type ${JSON.stringify(kind)}`);
  const option = (name: string) => options.get(name) ?? "";
  const method = option("sign-method");
  const ttl = option("ttl");
  const ttlMs = ttl === "" ? ttlMsDefault : parseGoDuration(ttl);
  if (ttlMs === undefined) throw invalid(`invalid duration ${JSON.stringify(ttl)}`);
  if (!methods.has(method)) throw invalid(`unknown sign-method ${JSON.stringify(method)}`);
  const signing = { method, publicKeyFile: option("pub-key"), privateKeyFile: option("priv-key"), ttlMs };
  const unknownOptions = [...options.keys()].filter((name) => !optionNames.has(name));
  return { kind: "jwt", signing, unknownOptions };
}
