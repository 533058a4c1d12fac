/**
 * Handles unknown keys in a config file. etcd ignores all of them silently. Here they are ignored with a warning,
 * unless the member would then be less protected than the file asks for.
 */
import type { TypedFlag } from "./command-line.ts";
import { flagRows } from "./flag-table.ts";

/** A key that is not a known setting at its position in the file. */
export interface UnknownSetting {
  /** The path of the config file section that contains the key, followed by a dot; empty at the top level. */
  readonly prefix: string;
  readonly key: string;
  readonly value: unknown;
}

/** Every key that is valid in some section of the config file. */
const knownKeys = new Set([...flagRows.values()].flatMap((row) => (row.file ?? row.name).split(".")));
/** Matches the names of settings that protect access or data when they are set. */
const protecting =
  /secur|cert|key|\bca\b|crl|auth|tls|cipher|allowed|whitelist|cors|bcrypt|read-only|audit|backup|journal|witness|replica|initial-root|spiffe/;
/** Matches the names of settings that are safer when disabled. */
const exposing = /insecure|enable-v2|enable-grpc-gateway|dashboard$/;
const off = /^(false|n|no|off)$/i;

/**
 * Returns the description of an unknown key for a warning or error. For a misplaced key, it names the path where the
 * key belongs.
 */
export function describeUnknown(setting: UnknownSetting): string {
  const unknown = `unknown setting ${JSON.stringify(setting.prefix + setting.key)} in the config file`;
  const home = flagRows.get(intendedFlag(setting))?.file;
  return home === undefined ? unknown : `${unknown} (it belongs at ${home})`;
}

/**
 * Returns true if the key looks like a misspelled or misplaced security setting that the file's valid `flags` do not
 * already cover.
 */
export function asksForProtection(setting: UnknownSetting, flags: readonly TypedFlag[]): boolean {
  const { prefix, key, value } = setting;
  const meanings = [...knownKeys].filter((known) => isSimilar(key, known));
  // A top-level key that is not a flag may belong to another program, so judge it only by the known keys that it
  // resembles.
  if (prefix !== "" || flagRows.has(key)) meanings.push(key);

  if (typeof value === "string" && off.test(value)) return meanings.some((name) => exposing.test(name));
  return meanings.some((name) => protecting.test(name)) && !isRedundant(setting, flags);
}

/** Returns the flag name that a misplaced key probably means. There may be no flag with that name. */
function intendedFlag({ prefix, key }: UnknownSetting): string {
  const name = prefix.startsWith("peer-") && !key.startsWith("peer-") ? `peer-${key}` : key;
  return name.replace(/^(peer-)?ca-file$/, "$1trusted-ca-file");
}

function isRedundant(setting: UnknownSetting, flags: readonly TypedFlag[]): boolean {
  const given = new Map(flags.map(({ name, text }) => [name, text]));
  const name = intendedFlag(setting);
  const side = name.startsWith("peer-") ? "peer-" : "";

  // A trusted CA makes client certificates mandatory, and a certificate takes precedence over auto TLS.
  if (/(client-cert-auth|trusted-ca-file)$/.test(name) && given.has(`${side}trusted-ca-file`)) return true;
  if (name.endsWith("auto-tls") && given.has(`${side}cert-file`)) return true;
  return given.get(name) === setting.value;
}

/** Returns true if two keys differ by at most two letters, regardless of order. */
function isSimilar(key: string, known: string): boolean {
  return strayLetters(key, known) + strayLetters(known, key) <= 2;
}

/** Returns how many letters of `word` are left when those of `other` are taken out. */
function strayLetters(word: string, other: string): number {
  const left = [...word];
  for (const letter of other) {
    const at = left.indexOf(letter);
    if (at >= 0) left.splice(at, 1);
  }
  return left.length;
}
