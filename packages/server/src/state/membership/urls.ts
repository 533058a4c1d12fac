/**
 * Parses member URLs and listen URLs by etcd's rules: the scheme is http, https, unix or unixs, and an HTTP URL has the
 * form `host:port` with no path. Error messages match etcd's. The URL's text is kept as written, because IDs are
 * computed from it.
 *
 * Source: the behaviour of the flags of etcd 3.4.23 and 3.7, and Go's `net/url` for the few error messages that come
 * from it.
 */
export type UrlScheme = "http" | "https" | "unix" | "unixs";

/** A member URL, parsed into its components. */
export interface MemberUrl {
  readonly scheme: UrlScheme;
  /** The URL as written, but with a lowercase scheme. This is the form that etcd prints, sorts and hashes. */
  readonly text: string;
  /** `host:port` as written, including IPv6 brackets; for a Unix socket, the text between `//` and the path. */
  readonly address: string;
  /** The host without brackets; empty in `http://:2379`. */
  readonly host: string;
  /** The port as written. It is a string because etcd also accepts service names. */
  readonly port: string;
  /** The path of the socket file, for the schemes `unix` and `unixs`. */
  readonly path: string;
  /** The query parameters, in order. */
  readonly query: ReadonlyMap<string, string>;
}

/** A parsed value, or a one-line error message. */
export type Parsed<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: string };

const refuse = (error: string) => ({ ok: false, error }) as const;
const shape = /^([a-zA-Z][a-zA-Z0-9+.-]*):(?:\/\/([^/?#]*))?([^?#]*)(?:\?([^#]*))?(?:#.*)?$/;

/** Parses a list of URLs as etcd does for flags and member requests. The result is sorted by the URLs' text. */
export function parseUrls(texts: readonly string[]): Parsed<MemberUrl[]> {
  if (texts.length === 0) return refuse("no valid URLs given");
  const urls: MemberUrl[] = [];
  for (const text of texts) {
    const one = parseUrl(text.trim());
    if (!one.ok) return one;
    urls.push(one.value);
  }
  return { ok: true, value: urls.sort((left, right) => compareText(left.text, right.text)) };
}

/** Parses one URL, which must have no surrounding whitespace. */
export function parseUrl(text: string): Parsed<MemberUrl> {
  const malformed = goParseError(text);
  if (malformed !== undefined) return refuse(`parse ${quote(text)}: ${malformed}`);

  const match = shape.exec(text);
  const scheme = match?.[1]?.toLowerCase() ?? "";
  if (match === null || !isScheme(scheme)) return refuse(`URL scheme must be http, https, unix, or unixs: ${text}`);

  const address = match[2]?.slice(match[2].lastIndexOf("@") + 1) ?? "";
  const parts = splitHostPort(address);
  const path = match[3] ?? "";
  const unix = scheme === "unix" || scheme === "unixs";
  if (!unix && parts === undefined) return refuse(`URL address does not have the form "host:port": ${text}`);
  if (!unix && path !== "") return refuse(`URL must not contain a path: ${text}`);

  const { host, port } = parts ?? { host: "", port: "" };
  const written = scheme + text.slice(scheme.length);
  const query = parseQuery(match[4] ?? "");
  return { ok: true, value: { scheme, text: written, address, host, port, path: unix ? address + path : "", query } };
}

/**
 * Returns an error message if a listen URL has a host name, because only IP addresses and `localhost` can be bound to.
 */
export function checkBindUrls(urls: readonly MemberUrl[]): string | undefined {
  const bad = urls.find((url) => !isUnix(url) && url.host !== "localhost" && !isIp(url.host));
  return bad && `expected IP in URL for binding (${bad.text})`;
}

/** Returns an error message if an advertised URL has no host, which no client could connect to. */
export function checkHostUrls(urls: readonly MemberUrl[]): string | undefined {
  const bad = urls.find((url) => !isUnix(url) && url.host === "");
  return bad && `unexpected empty host (${bad.text})`;
}

/** True for addresses that are socket files. */
export function isUnix(url: MemberUrl): boolean {
  return url.scheme === "unix" || url.scheme === "unixs";
}

/** True for addresses served over TLS. */
export function isSecure(url: MemberUrl): boolean {
  return url.scheme === "https" || url.scheme === "unixs";
}

const portMax = 65_535;

/**
 * Returns false if the URL's port is not a number up to 65535. Go's URL parser accepts such a port, and only connecting
 * fails.
 */
export function canConnectTo(url: MemberUrl): boolean {
  return isUnix(url) || Number(url.port) <= portMax;
}

/** Compares strings by character code, which for addresses matches Go's byte order. */
export function compareText(left: string, right: string): number {
  if (left === right) return 0;
  return left < right ? -1 : 1;
}

/** Returns the text in double quotes, as Go's `%q` prints it. */
export function quote(text: string): string {
  return JSON.stringify(text);
}

function isScheme(text: string): text is UrlScheme {
  return text === "http" || text === "https" || text === "unix" || text === "unixs";
}

/** Returns the error of Go's URL parser, which takes precedence over etcd's own checks; undefined if there is none. */
function goParseError(text: string): string | undefined {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what it looks for
  if (/[\x00-\x1f\x7f]/.test(text)) return "net/url: invalid control character in URL";
  if (text.startsWith(":")) return "missing protocol scheme";
  const hasScheme = /^[a-zA-Z][a-zA-Z0-9+.-]*:/.test(text);
  if (!hasScheme && /^[^/?#]*:/.test(text)) return "first path segment in URL cannot contain colon";

  const address = /^[^/?#]*:\/\/(?:[^/?#]*@)?([^/?#]*)/.exec(text)?.[1] ?? "";
  const port = /^(?:\[[^\]]*\]|[^:]*)(:.*)$/.exec(address)?.[1];
  const isTcp = /^https?:/i.test(text);
  if (isTcp && port !== undefined && address.indexOf(":") === address.lastIndexOf(":") && !/^:\d*$/.test(port))
    return `invalid port ${quote(port)} after host`;
  return undefined;
}

function splitHostPort(address: string): { host: string; port: string } | undefined {
  const bracketed = /^\[([^[\]]*)\]:([^:[\]]*)$/.exec(address);
  if (bracketed !== null) return { host: bracketed[1]!, port: bracketed[2]! };
  const plain = /^([^:[\]]*):([^:[\]]*)$/.exec(address);
  return plain === null ? undefined : { host: plain[1]!, port: plain[2]! };
}

function parseQuery(text: string): Map<string, string> {
  const pairs = text.split("&").filter((pair) => pair !== "");
  return new Map(pairs.map((pair) => [pair.split("=", 1)[0]!, pair.slice(pair.indexOf("=") + 1)]));
}

/** True for an IPv4 address in four plain decimals or an IPv6 address without a zone. */
export function isIp(host: string): boolean {
  if (host.includes(":")) return /^[0-9a-fA-F:.]+$/.test(host) && URL.canParse(`http://[${host}]/`);
  const parts = host.split(".");
  return parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) <= 255);
}
