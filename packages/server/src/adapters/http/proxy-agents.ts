/** HTTP agents that send requests through a proxy: absolute-form requests for http, a CONNECT tunnel for https. */
import { type AgentOptions, type ClientRequest, Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent, type AgentOptions as HttpsAgentOptions } from "node:https";
import { BlockList, isIP } from "node:net";
import type { Duplex } from "node:stream";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { openTunnel, parseProxy, proxyHeaders } from "./proxy-tunnel.ts";

/** Returns the proxy for a URL, or undefined for a direct connection. */
export type ProxyChoice = (target: URL) => URL | undefined;

interface Destination {
  readonly host: string;
  readonly port: number | string;
}

/** The methods of Node's agents that are meant to be overridden, which its type declarations lack. */
export interface AgentHooks {
  addRequest(request: ClientRequest, options: Destination): void;
  createConnection(options: Destination, done: (error: Error | null, socket?: Duplex) => void): Duplex | undefined;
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

/** Returns an agent for http URLs. */
export function forwardingAgent(proxyFor: ProxyChoice, options: AgentOptions): HttpAgent {
  const agent = new HttpAgent(options);
  const hooks = agent as unknown as AgentHooks;
  const addRequest = hooks.addRequest.bind(agent);
  hooks.addRequest = (request, destination) => {
    const target = urlOf("http:", destination);
    const proxy = proxyFor(target);
    if (proxy === undefined) return addRequest(request, destination);
    request.path = target.origin + request.path;
    for (const [name, value] of Object.entries(proxyHeaders(proxy))) request.setHeader(name, value);
    addRequest(request, { ...destination, host: withoutBrackets(proxy.hostname), port: proxy.port || 80 });
  };
  return agent;
}

/** Returns an agent for https URLs. It verifies the server's certificate as it does without a proxy. */
export function tunnellingAgent(proxyFor: ProxyChoice, options: HttpsAgentOptions): HttpsAgent {
  const agent = new HttpsAgent(options);
  const hooks = agent as unknown as AgentHooks;
  const connect = hooks.createConnection.bind(agent);
  hooks.createConnection = (destination, done) => {
    const target = urlOf("https:", destination);
    const proxy = proxyFor(target);
    if (proxy === undefined) return connect(destination, done);
    openTunnel(proxy, target)
      .then((socket) => connectTls({ ...(destination as ConnectionOptions), socket }))
      .then((socket) => done(null, socket), done);
    return undefined;
  };
  return agent;
}

function urlOf(protocol: string, { host, port }: Destination): URL {
  return new URL(`${protocol}//${isIP(host) === 6 ? `[${host}]` : host}:${port}`);
}

function withoutBrackets(hostname: string): string {
  return hostname.replace(/^\[(.*)\]$/, "$1");
}
