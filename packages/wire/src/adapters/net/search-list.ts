/** The names under which DNS is asked for a name, by `search`, `domain` and `ndots` of resolv.conf(5), as in Go. */
import { readFileSync } from "node:fs";

/** The file that configures the system's resolver. */
export const systemResolverFile = "/etc/resolv.conf";

const dotsMax = 15;
const nameLengthMax = 253;

/**
 * Returns the names to query, in order. `config` is the text of resolv.conf. If that has no search list, the domain of
 * `ownName`, this machine's name, is searched.
 */
export function namesToQuery(name: string, config: string, ownName: string): string[] {
  if (name.endsWith(".")) return [name];

  let domains: string[] = [];
  for (const line of config.split("\n")) {
    const [key, ...words] = line.trim().split(/\s+/);
    if (key === "search") domains = words.filter((domain) => domain !== ".");
    if (key === "domain" && words.length > 0) domains = words.slice(0, 1);
  }
  if (domains.length === 0) domains = /\.(.+)/.exec(ownName)?.slice(1) ?? [];

  const longer = domains
    .filter((domain) => domain !== ".")
    .map((domain) => `${name}.${domain.replace(/\.$/, "")}`)
    .filter((full) => full.length <= nameLengthMax);
  const dotsOfFullName = Math.min(optionOf(config, "ndots") ?? 1, dotsMax);
  return name.split(".").length > dotsOfFullName ? [name, ...longer] : [...longer, name];
}

/** Returns the last value of a numeric option in the text of resolv.conf. As in Go, one without digits is 0. */
export function optionOf(config: string, name: "ndots" | "timeout" | "attempts"): number | undefined {
  const words = config.match(/^[ \t]*options[ \t].*/gm)?.flatMap((line) => line.split(/\s+/));
  const option = words?.findLast((word) => word.startsWith(`${name}:`));
  return option === undefined ? undefined : Number(/:(\d*)/.exec(option)![1]);
}

/** Returns the text of a resolver's file, or an empty string if it cannot be read. */
export function contentOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
