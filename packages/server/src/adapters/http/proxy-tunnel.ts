/** The address of an HTTP proxy, and CONNECT tunnels through it (RFC 9110, section 9.3.6). */
import { request as httpRequest } from "node:http";
import type { Socket } from "node:net";
import { unescape as percentDecoded } from "node:querystring";

const connectTimeoutMs = 30_000;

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

/** Resolves with a connection through the proxy to the host of an HTTPS URL. */
export function openTunnel(proxy: URL, target: URL): Promise<Socket> {
  const path = `${target.hostname}:${target.port === "" ? 443 : target.port}`;
  const headers = { host: path, ...proxyHeaders(proxy) };
  const options = { method: "CONNECT", path, headers, timeout: connectTimeoutMs, agent: false };
  return new Promise((resolve, reject) => {
    const outgoing = httpRequest(proxy.origin, options);
    outgoing.on("timeout", () => outgoing.destroy(new Error(`no response within ${connectTimeoutMs} ms`)));
    outgoing.on("error", reject);
    outgoing.on("connect", ({ statusCode }, socket) => {
      if (statusCode === 200) return resolve(socket);
      socket.destroy();
      reject(new Error(`the proxy rejected the CONNECT request with status ${statusCode}`));
    });
    outgoing.end();
  });
}
