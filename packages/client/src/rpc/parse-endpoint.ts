/**
 * Parses endpoints: `http://host:port`, `https://…`, `host:port`, `:port`, `unix:path`, `unix:///path` and
 * `unixs:///path`. As in Go's client, only the scheme, host and port of an HTTP URL count.
 */
import type { Target } from "../ports/index.ts";

const defaultPort = 2379;
const form = /^(?:(?<scheme>[a-z][a-z0-9+.-]*):\/\/)?(?<rest>.*)$/i;
const hostAndPort = /^(?:\[(?<address>[0-9a-f:.%a-z]+)\]|(?<host>[^:/[\]\s]*))(?::(?<port>\+?\d+))?\/*$/i;

/** Parses an endpoint, or throws a RangeError whose cause is `text`. `isSecure` is the default without a scheme. */
export function parseEndpoint(text: string, isSecure: boolean): Target {
  const { scheme = "", rest = "" } = form.exec(normalized(text.trim()))?.groups ?? {};
  const kind = scheme.toLowerCase();
  if (kind === "unix" || kind === "unixs") {
    // Accept both `unix://name` and `unix:///path`, because both forms are in common use.
    return { url: text, host: "", port: 0, path: rest, isSecure: kind === "unixs" };
  }

  if (kind !== "" && kind !== "http" && kind !== "https")
    throw new RangeError(`endpoint ${text} is neither http nor https`, { cause: text });

  const found = hostAndPort.exec(rest)?.groups;
  const host = found?.["address"] ?? found?.["host"] ?? "";
  const port = Number(found?.["port"] ?? defaultPort);
  if (found === undefined || host === "" || port < 1 || port > 65535) {
    throw new RangeError(`endpoint ${JSON.stringify(text)} is no URL of a host and a port`, { cause: text });
  }
  return { url: text, host, port, path: undefined, isSecure: kind === "" ? isSecure : kind === "https" };
}

/**
 * Reduces an HTTP URL to its origin, and expands the short forms `:port` and `unix:path`, which Go's client also
 * accepts. `unix:2379` stays a host and a port.
 */
function normalized(text: string): string {
  return text
    .replace(/^(https?:\/\/)(?:[^/?#]*@)?([^/?#]*).*/i, "$1$2")
    .replace(/^(https?:\/\/)?(?=:\d+\/*$)/i, "$1localhost")
    .replace(/^unixs?:(?!\/\/|\d*$)/i, "$&//");
}

/** Returns the `:authority` of requests to a member. */
export function authorityOf({ host, port, path }: Target): string {
  if (path !== undefined) return "localhost";
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
