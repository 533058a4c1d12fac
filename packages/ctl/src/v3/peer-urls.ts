/** Validates the peer URLs of a member, as Go's etcdctl does before it sends a request. */
import { commandError } from "../ports/index.ts";

const form = /^(?<scheme>[a-z][a-z0-9+.-]*):\/\/(?<host>[^/?#]*)(?<path>[^?#]*)/i;

/** Parses a comma-separated list of URLs, in order. Exits the program if one is invalid. */
export function parsePeerUrls(list: string): string[] {
  const urls = list.split(",").map((url) => url.trim());
  for (const url of urls) {
    const { scheme = "", host = "", path = "" } = form.exec(url)?.groups ?? {};
    if (scheme === "unix" || scheme === "unixs") continue;
    if (scheme !== "http" && scheme !== "https")
      throw commandError(`URL scheme must be http, https, unix, or unixs: ${url}`);
    if (!/^(\[[^\]]*\]|[^:]*):[^:]*$/.test(host))
      throw commandError(`URL address does not have the form "host:port": ${url}`);
    if (path !== "") throw commandError(`URL must not contain a path: ${url}`);
  }

  return urls;
}
