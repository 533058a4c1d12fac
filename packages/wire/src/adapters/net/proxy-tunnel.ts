/** CONNECT tunnels through an HTTP proxy (RFC 9110, section 9.3.6). */
import type { Socket } from "node:net";
import { withReason } from "./connect-failure.ts";
import { proxyHeaders } from "./proxy-choice.ts";
import { addressOf, type HostAndPort } from "./socket-address.ts";

const timeoutMsMax = 30_000;

/** Resolves with a connection to `target` through the proxy, which also resolves its name. Waits at most 30 s. */
export function openTunnel(
  proxy: URL,
  target: HostAndPort,
  { timeoutMs = 0, signal }: { readonly timeoutMs?: number; readonly signal?: AbortSignal } = {},
): Promise<Socket> {
  const path = addressOf(target);
  const headers = { host: path, ...proxyHeaders(proxy) };
  const timeout = Math.min(timeoutMs || timeoutMsMax, timeoutMsMax);
  const { request } = process.getBuiltinModule("node:http");

  return new Promise((resolve, reject) => {
    const outgoing = request(proxy.origin, { method: "CONNECT", path, headers, timeout, signal, agent: false });
    outgoing.on("timeout", () => outgoing.destroy(new Error(`no response from ${proxy.host} within ${timeout} ms`)));
    outgoing.on("error", (error) => reject(withReason(error)));
    outgoing.on("connect", ({ statusCode }, socket, early) => {
      if (statusCode !== 200) {
        socket.destroy();
        return reject(new Error(`the proxy rejected the CONNECT request with status ${statusCode}`));
      }

      // An HTTP/2 server may speak first, and its bytes can arrive together with the proxy's response.
      if (early.length > 0) socket.unshift(early);
      resolve(socket);
    });
    outgoing.end();
  });
}
