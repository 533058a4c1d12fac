/** The address of an HTTP proxy, and the servers for which the environment names one. */
import { BlockList, isIP } from "node:net";
import { unescape as percentDecoded } from "node:querystring";
import { withoutBrackets } from "./socket-address.ts";

/** Returns the proxy for a URL, or undefined for a direct connection. */
export type ProxyChoice = (target: URL) => URL | undefined;

/**
 * Parses `http://host:port` or `host:port`, with optional credentials. Throws on anything else, including `https://`.
 */
export function parseProxy(text: string): URL {
  const written = /^[a-z0-9]+:\/\//i.test(text) ? text : `http://${text}`;
  const quoted = JSON.stringify(text.replace(/[^/]*:(?!\/\/).*@/s, ""));
  if (!URL.canParse(written)) throw new Error(`invalid proxy address ${quoted}`);
  const proxy = new URL(written);
  if (proxy.protocol !== "http:") throw new Error(`unsupported proxy address ${quoted}: use an http:// proxy`);
  return proxy;
}

/** Returns the proxy authorization header, if the proxy's URL has credentials. */
export function proxyHeaders({ username, password }: URL): Record<string, string> {
  if (username === "") return {};
  const credentials = Buffer.from(`${percentDecoded(username)}:${percentDecoded(password)}`);
  return { "proxy-authorization": `Basic ${credentials.toString("base64")}` };
}

/**
 * Returns a `ProxyChoice` based on `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, in upper or lower case. Throws on an
 * invalid proxy.
 */
export function proxyOfEnvironment(env: NodeJS.ProcessEnv): ProxyChoice {
  const read = (name: string) => (env[name] || env[name.toLowerCase()] || "").trim();
  const [secure, plain] = [read("HTTPS_PROXY"), read("HTTP_PROXY")].map((text) => text && parseProxy(text));
  const exceptions =
    read("NO_PROXY")
      .toLowerCase()
      .match(/[^\s,]+/g) ?? [];
  return (target) => {
    if (exceptions.some((exception) => matches(exception, target))) return undefined;
    return (target.protocol === "https:" ? secure : plain) || undefined;
  };
}

/**
 * Returns whether a URL matches an entry of `NO_PROXY`: `*`, a CIDR block, or an address or a domain with an optional
 * port.
 */
function matches(exception: string, { hostname, port, protocol }: URL): boolean {
  const host = withoutBrackets(hostname);
  if (exception === "*" || exception === host) return true;
  const [, network = "", bits] = /^(.+)\/(\d+)$/.exec(exception) ?? [];
  if (isIP(network) !== 0) {
    const [family, bitsMax] = isIP(network) === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const);
    const block = new BlockList();
    block.addSubnet(network, Math.min(Number(bits), bitsMax), family);
    return isIP(host) === isIP(network) && block.check(host, family);
  }
  const [, domain, wantedPort] = /^\*?\.?(.*?)(?::(\d+))?$/.exec(exception)!;
  if (wantedPort !== undefined && wantedPort !== (port || (protocol === "https:" ? "443" : "80"))) return false;
  return hostname === domain || hostname.endsWith(`.${domain}`);
}
