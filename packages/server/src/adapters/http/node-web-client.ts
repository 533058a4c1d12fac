/**
 * HTTP client over `node:http` and `node:https` that trusts the system CAs and follows redirects. Supports a forward
 * proxy: absolute-form requests for http, a CONNECT tunnel for https (RFC 9110, section 9.3.6).
 */
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { openTunnel, parseProxy, SystemHosts, TlsDialer, withoutBrackets, withReason } from "@etcd-ts/wire/node";
import type { WebClient, WebRequest, WebResponse } from "../../ports/index.ts";
import { enableTcpKeepalive } from "../net/tcp-keepalive.ts";

const redirectsMax = 10;
const responseBytesMax = 16 * 1024 * 1024;

export class NodeWebClient implements WebClient {
  readonly #proxy: URL | undefined;
  readonly #hosts = new SystemHosts();
  readonly #dialer = new TlsDialer({ caFile: "" });

  /**
   * `proxy` is `http://host:port`, `host:port`, or empty for no proxy. Throws on anything else, including `https://`.
   */
  constructor({ proxy }: { readonly proxy: string }) {
    this.#proxy = proxy === "" ? undefined : parseProxy(proxy);
  }

  async ask(request: WebRequest): Promise<WebResponse> {
    let url = request.url;
    for (let redirects = 0; redirects <= redirectsMax; redirects++) {
      const response = await this.#requestOnce(request, new URL(url));
      const { location } = response.headers;
      if (response.status < 300 || response.status >= 400 || location === undefined) return response;
      url = new URL(location, url).href;
    }
    throw new Error(`stopped after ${redirectsMax} redirects`);
  }

  async #requestOnce({ method, form, timeoutMs }: WebRequest, url: URL): Promise<WebResponse> {
    const body = form === undefined ? "" : new URLSearchParams(form).toString();
    const headers = {
      Host: url.host,
      "Content-Length": String(Buffer.byteLength(body)),
      ...(form === undefined ? {} : { "Content-Type": "application/x-www-form-urlencoded" }),
    };
    const { lookup } = this.#hosts;
    const options: RequestOptions = { method, headers, agent: false, timeout: timeoutMs ?? 0, lookup };
    const send = await this.#sender(url, options);
    return new Promise((resolve, reject) => {
      const outgoing = send();
      // A watch can be idle indefinitely, so rely on TCP keepalive to detect a dead server.
      outgoing.on("socket", enableTcpKeepalive);
      outgoing.on("timeout", () => outgoing.destroy(new Error(`no response within ${timeoutMs} ms`)));
      outgoing.on("error", (error) => reject(withReason(error)));
      outgoing.on("response", (incoming) => void collect(incoming).then(resolve, reject));
      outgoing.end(body);
    });
  }

  async #sender(url: URL, options: RequestOptions): Promise<() => ReturnType<typeof httpRequest>> {
    const proxy = this.#proxy;
    const secured = { ...options, ...this.#dialer.requestOptions() };
    if (proxy === undefined) return () => (isSecure(url) ? httpsRequest(url, secured) : httpRequest(url, options));
    if (!isSecure(url)) return () => httpRequest(proxy, { ...options, path: url.href });
    const host = withoutBrackets(url.hostname);
    const socket = await openTunnel(proxy, { host, port: url.port || 443 });
    const createConnection = () => this.#dialer.connect({ socket, host });
    return () => httpsRequest(url, { ...secured, createConnection });
  }
}

function isSecure(url: URL): boolean {
  return url.protocol === "https:";
}

async function collect(incoming: IncomingMessage): Promise<WebResponse> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of incoming as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > responseBytesMax) throw new Error("the response is too large");
    chunks.push(chunk);
  }
  const headers = incoming.headers as WebResponse["headers"];
  return { status: incoming.statusCode ?? 0, headers, body: Buffer.concat(chunks).toString() };
}
