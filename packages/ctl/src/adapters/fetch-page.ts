/**
 * Fetches a member's plain HTTP pages: its metrics and the v2 API. Node's HTTP client is loaded on first use, because
 * most commands do not need it.
 */
import type { RequestOptions } from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { addressOf, type Routes, withoutBrackets } from "@etcd-ts/wire/node";
import type { PageRequest, PageResponse } from "../ports/index.ts";
import { openDialer } from "./open-dialer.ts";

/** The maximum timer delay. Node fires a timer with a longer delay immediately. */
export const timerMaxMs = 2 ** 31 - 1;

/** Requests an HTTP page, and rejects if there is no response. */
export async function fetchPage(question: PageRequest, routes: Routes): Promise<PageResponse> {
  const { url, method = "GET", timeoutMs = 0 } = question;
  const { hostname, port, protocol } = new URL(url);
  const target = { host: withoutBrackets(hostname), port: port || (protocol === "https:" ? 443 : 80) };
  const request = (socket: Socket) => requestOnce(question, socket);

  // The response to a GET proves a tunnel. Other requests must not be sent on both routes.
  const response =
    method === "GET"
      ? routes.reach(target, timeoutMs, request)
      : routes.reach(target, timeoutMs, async (socket) => socket).then(request);
  return response.catch((error: Error) => Promise.reject(inGoWords(error)));
}

/** Returns the options with which a request uses `socket`, with the user's TLS flags. */
function connecting({ url, tls }: PageRequest, socket: Socket): RequestOptions {
  if (!url.startsWith("https:")) return { defaultPort: 80, createConnection: () => socket };

  const options = { agent: false, socket, ...(tls && openDialer(tls).requestOptions()) };
  return options;
}

function requestOnce(question: PageRequest, socket: Socket): Promise<PageResponse> {
  const { url, method = "GET", headers = {}, body, timeoutMs = 0 } = question;
  const { request } = process.getBuiltinModule(url.startsWith("https:") ? "node:https" : "node:http");
  const options = { method, headers, ...connecting(question, socket) };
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
    // once it has been verified.
    asked.once("socket", (secured) => {
      secured.prependOnceListener("secureConnect", () => {
        certificateExpiresMs = Date.parse((secured as TLSSocket).getPeerCertificate().valid_to);
      });
    });

    const late = () => asked.destroy(new Error("net/http: timeout awaiting response headers"));
    const timer = timeoutMs > 0 ? setTimeout(late, Math.min(timeoutMs, timerMaxMs)) : undefined;
    asked.on("error", (error) => {
      clearTimeout(timer);
      reject(Object.assign(error, { hasCertificate: certificateExpiresMs !== undefined }));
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
  return error;
}
