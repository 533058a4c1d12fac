/** The names of rate limits, and of the clients that they apply to. */
import { encodeText, etcdError } from "@etcd-ts/proto";

/** The name of the limit for clients that no other limit matches. */
export const defaultLimitName = "default";

/**
 * The prefixes of a rate limit's name that make it match only a user name, only a certificate's common name, or only an
 * address.
 */
export const namePrefixes = { user: "user:", commonName: "cn:", address: "addr:" } as const;

/**
 * Returns whether a limit's name is not `default` and has none of the `namePrefixes`, so that it matches any kind of
 * client.
 */
export function isBareName(name: string): boolean {
  return name !== defaultLimitName && !Object.values(namePrefixes).some((type) => name.startsWith(type));
}

const nameBytesMax = 1024;

/**
 * Returns the form in which a limit's name is stored: `*` becomes `default`, and an IP address is written as
 * connections report it. Throws for a name that could never match.
 */
export function canonicalLimitName(name: string): string {
  if (name === "*") return defaultLimitName;

  const type = Object.values(namePrefixes).find((one) => name.startsWith(one)) ?? "";
  const subject = name.slice(type.length);
  if (subject === "") throw invalid("the name is empty");
  if (encodeText(name).length > nameBytesMax) throw invalid(`the name is longer than ${nameBytesMax} bytes`);
  if (type !== "" && type !== namePrefixes.address) return name;

  const address = canonicalAddress(subject);
  if (address !== undefined) return type + address;

  const hasPortOrMask = canonicalAddress(subject.replace(/[:/]\d+$/, "")) !== undefined;
  if (hasPortOrMask || (type !== "" && subject !== "local"))
    throw invalid(`${JSON.stringify(subject)} is not a single IP address; give one without a port or a network mask`);
  return name;
}

/**
 * Matches unsupported prefixes that an operator may put before a rate limit's name, such as `role:`, and misspellings
 * of `namePrefixes`.
 */
const unknownKind = /^(roles?|groups?|users?|username|cn|cert|ou?|addr|address|ip|host|prefix|namespace|tenant)[:=]/i;

/**
 * Like `canonicalLimitName`, but also throws for a name with an unsupported prefix, such as `role:app`. Use it only for
 * new limits: earlier releases stored such names, so existing ones must still be applied, loaded and deleted. Other
 * names with colons, such as `system:node:a`, are allowed.
 */
export function newLimitName(name: string): string {
  if (isBareName(name) && unknownKind.test(name)) {
    const advice = "use user:NAME, cn:NAME or addr:ADDRESS, also for a NAME that has this form";
    throw invalid(`${JSON.stringify(name)} names no kind of client that a rate limit can match; ${advice}`);
  }
  return canonicalLimitName(name);
}

function canonicalAddress(text: string): string | undefined {
  const host = text.replace(/^\[(.*)\]$/, "$1").replace(/^::ffff:(?=\d+\.)/i, "");
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(host)) {
    const parts = host.split(".").map(Number);
    return parts.every((part) => part <= 255) ? parts.join(".") : undefined;
  }
  const [, ipv6, zone = ""] = /^([\da-f:.]+)(%[\w.-]+)?$/i.exec(host) ?? [];
  const url = `http://[${ipv6}]`;
  return URL.canParse(url) ? new URL(url).hostname.slice(1, -1) + zone : undefined;
}

function invalid(detail: string): Error {
  return etcdError("invalidLimit", { detail });
}
