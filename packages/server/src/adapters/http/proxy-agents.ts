/** HTTP agents that send requests through a proxy: absolute-form requests for http, a CONNECT tunnel for https. */
import { type AgentOptions, type ClientRequest, Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent, type AgentOptions as HttpsAgentOptions } from "node:https";
import type { Duplex } from "node:stream";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { addressOf, openTunnel, type ProxyChoice, proxyHeaders, withoutBrackets } from "@etcd-ts/wire/node";

interface Destination {
  readonly host: string;
  readonly port: number | string;
}

/** The methods of Node's agents that are meant to be overridden, which its type declarations lack. */
export interface AgentHooks {
  addRequest(request: ClientRequest, options: Destination): void;
  createConnection(options: Destination, done: (error: Error | null, socket?: Duplex) => void): Duplex | undefined;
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
    openTunnel(proxy, destination)
      .then((socket) => connectTls({ ...(destination as ConnectionOptions), socket }))
      .then((socket) => done(null, socket), done);
    return undefined;
  };
  return agent;
}

function urlOf(protocol: string, destination: Destination): URL {
  return new URL(`${protocol}//${addressOf(destination)}`);
}
