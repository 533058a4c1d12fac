/**
 * Fetches a member's plain HTTP pages: its metrics and the v2 API. Node's HTTP client is loaded on first use, because
 * most commands do not need it.
 */
import type { RequestOptions } from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { addressOf, type ProxyFallback, withoutBrackets, withReason } from "@etcd-ts/wire/node";
import type { PageRequest, PageResponse } from "../ports/index.ts";
import { openDialer } from "./open-dialer.ts";

/** The maximum timer delay. Node fires a timer with a longer delay immediately. */
export const timerMaxMs = 2 ** 31 - 1;

/** Requests an HTTP page, and rejects if there is no response. */
export async function fetchPage(question: PageRequest, fallback: ProxyFallback): Promise<PageResponse> {
  const { hostname, port, protocol } = new URL(question.url);
  const target = { host: withoutBrackets(hostname), port: port || (protocol === "https:" ? 443 : 80) };
  return await fallback.reach(target, question.timeoutMs ?? 0, (tunnel) => requestOnce(question, tunnel));
}

/** Returns the options with which a request connects: with the user's TLS flags, and over `tunnel` if there is one. */
function connecting({ url, tls }: PageRequest, tunnel: Socket | undefined): RequestOptions {
  if (!url.startsWith("https:")) return tunnel === undefined ? {} : { defaultPort: 80, createConnection: () => tunnel };
  return { ...(tls && openDialer(tls).requestOptions()), ...(tunnel && { socket: tunnel }) };
}

async function requestOnce(question: PageRequest, tunnel: Socket | undefined): Promise<PageResponse> {
  const { url, method = "GET", headers = {}, body, timeoutMs = 0 } = question;
  const { request } = url.startsWith("https:") ? await import("node:https") : await import("node:http");
  const options = { method, headers, ...connecting(question, tunnel) };
  return new Promise((resolve, reject) => {
    let certificateExpiresMs: number | undefined;
    const asked = request(url, options, (response) => {
      clearTimeout(timer);
      let text = "";
      response.setEncoding("utf8");
      response.on("data", (chunk: string) => {
        text += chunk;
      });
      response.on("end", () => {
        const pairs = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
        resolve({ status: response.statusCode ?? 0, headers: Object.fromEntries(pairs), text, certificateExpiresMs });
      });
      response.on("error", reject);
    });

    // Read the certificate before any other `secureConnect` listener runs, because before Node 24 it may be unavailable
    // once it has been verified. A reused socket has no further handshake, and would keep the listener forever.
    asked.once("socket", (socket) => {
      if (asked.reusedSocket) return;
      socket.prependOnceListener("secureConnect", () => {
        certificateExpiresMs = Date.parse((socket as TLSSocket).getPeerCertificate().valid_to);
      });
    });

    const late = (): void => {
      const error = new Error("net/http: timeout awaiting response headers");
      asked.destroy(asked.socket?.connecting ? Object.assign(error, { syscall: "connect" }) : error);
    };
    const timer = timeoutMs > 0 ? setTimeout(late, Math.min(timeoutMs, timerMaxMs)) : undefined;
    asked.on("error", (error) => {
      clearTimeout(timer);
      reject(inGoWords(error));
    });
    asked.end(body);
  });
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connect: connection refused",
  ETIMEDOUT: "i/o timeout",
  EHOSTUNREACH: "connect: no route to host",
  ENETUNREACH: "connect: network is unreachable",
};

/** Gives an error Go's wording, which scripts look for. */
function inGoWords(
  error: Error & { code?: string; address?: string; port?: number; errors?: readonly Error[] },
): Error {
  const { code = "", address, port = 0 } = (error.errors?.[0] as typeof error | undefined) ?? error;
  const reason = reasons[code];
  if (reason !== undefined && address !== undefined)
    error.message = `dial tcp ${addressOf({ host: address, port })}: ${reason}`;
  return withReason(error);
}
