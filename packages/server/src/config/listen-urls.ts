/** Selects the addresses of a `--listen-…` flag that need a socket of their own. */
import { isUnix, type MemberUrl } from "../state/membership/index.ts";
import type { FlagName } from "./flag-table.ts";
import type { Settings } from "./settings.ts";

/**
 * Returns the URLs to bind. With `--socket-reuse-port`, etcd can bind both a wildcard and a specific address to one
 * port. Node 20 cannot, so a URL is left out if a wildcard serves its clients in the same way.
 */
export function listenUrls(settings: Settings, flag: FlagName<"urls">): readonly MemberUrl[] {
  const urls = settings.urls(flag);
  if (!settings.switch("socket-reuse-port")) return urls;

  return urls.filter((url) => (urls.find((other) => covers(other, url)) ?? url) === url);
}

function covers(wildcard: MemberUrl, url: MemberUrl): boolean {
  if (isUnix(wildcard) || !/^[0:.]*$/.test(wildcard.host) || url.port === "0") return false;

  const isSameService = wildcard.scheme === url.scheme && wildcard.query.get("dialect") === url.query.get("dialect");
  return isSameService && wildcard.port === url.port;
}
