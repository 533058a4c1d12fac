/**
 * Parses endpoints of another cluster in etcd client syntax. `http://` and `unix://` are plaintext, `https://` and
 * `unixs://` use TLS, and `host:port` uses TLS if any TLS flag is set.
 */
import type { ByteStream } from "@etcd-ts/wire";
import { connect, TlsDialer } from "@etcd-ts/wire/node";

/** Dial timeout and TLS settings for an endpoint. */
export interface RpcEndpointOptions {
  readonly dialTimeoutMs: number;
  readonly insecureTransport: boolean;
  readonly insecureSkipTlsVerify: boolean;
  /** Paths of PEM files; empty for none. */
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
}

/** A parsed endpoint with a function that connects to it. */
export interface RpcEndpoint {
  readonly authority: string;
  readonly scheme: "http" | "https";
  connect(): Promise<ByteStream>;
}

/** Parses an endpoint and reads its TLS files. Throws an error with a one-line message on failure. */
export function rpcEndpoint(text: string, options: RpcEndpointOptions): RpcEndpoint {
  const [, scheme = "", rest = ""] = /^(?:(https?|unixs?):\/\/)?(.*)$/.exec(text.trim())!;
  const { insecureTransport, insecureSkipTlsVerify, certFile, keyFile, caFile } = options;
  const wantsTls = !insecureTransport || insecureSkipTlsVerify || certFile !== "" || caFile !== "";
  const isSecure = scheme === "" ? wantsTls : scheme.endsWith("s");
  const path = scheme.startsWith("unix") ? rest : undefined;
  const url = path === undefined ? `http://${rest}` : "http://localhost:1";
  if (!URL.canParse(url) || new URL(url).pathname !== "/") throw new Error(`invalid endpoint ${JSON.stringify(text)}`);
  const host = new URL(url).hostname.replace(/^\[|\]$/g, "");
  const port = Number(/:(\d+)\/?$/.exec(url)?.[1] ?? Number.NaN);
  if (Number.isNaN(port)) throw new Error(`endpoint ${JSON.stringify(text)} has no port`);
  const where = path === undefined ? { host, port } : { path };
  const dialer = isSecure
    ? new TlsDialer({ certFile, keyFile, caFile, insecureSkipVerify: insecureSkipTlsVerify })
    : undefined;
  return {
    authority: path === undefined ? new URL(url).host : "localhost",
    scheme: isSecure ? "https" : "http",
    connect: () => connect({ ...where, timeoutMs: options.dialTimeoutMs, dialer }),
  };
}
