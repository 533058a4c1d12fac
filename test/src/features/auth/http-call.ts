/** Sends single HTTP requests with arbitrary credentials, for authentication tests. */
import { request as requestHttp } from "node:http";
import { request as requestHttps } from "node:https";

/** The credentials of a client: an `Authorization` header, a certificate, both or neither. */
export interface Credential {
  readonly authorization?: string;
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

/** A complete response, or the first chunk of a streaming one. */
export interface Reply {
  readonly status: number;
  readonly text: string;
}

/** The body and credentials of a request. */
export interface CallOptions extends Credential {
  /** The request body. An object is sent as JSON, and a string as a URL-encoded form. */
  readonly body?: object | string | undefined;
}

/** Returns a credential for HTTP basic authentication. */
export function basic(name: string, password: string): Credential {
  return { authorization: `Basic ${btoa(`${name}:${password}`)}` };
}

/** Sends a request such as `GET /version` to `host:port`. If the response is chunked, only its first chunk is read. */
export function httpCall(
  address: string,
  line: string,
  { authorization, tls, body }: CallOptions = {},
): Promise<Reply> {
  const [method, path] = line.split(" ");
  const text = typeof body === "object" ? JSON.stringify(body) : (body ?? "");
  const headers = {
    "X-Etcd-Dashboard": "1",
    "Content-Type": typeof body === "object" ? "application/json" : "application/x-www-form-urlencoded",
    "Content-Length": Buffer.byteLength(text),
    ...(authorization === undefined ? {} : { Authorization: authorization }),
  };
  const [send, scheme] = tls === undefined ? [requestHttp, "http"] : [requestHttps, "https"];
  return new Promise((resolve, reject) => {
    const request = send(`${scheme}://${address}`, { method, path, headers, ...tls }, (response) => {
      const reply = { status: response.statusCode ?? 0, text: "" };
      response.on("data", (chunk: Buffer) => {
        reply.text += chunk.toString();
        if (response.headers["transfer-encoding"] === undefined) return;
        resolve(reply);
        request.destroy();
      });
      response.on("end", () => resolve(reply));
    });
    request.on("error", reject);
    request.end(text);
  });
}

/**
 * Returns whether a response refuses the client's credentials: status 401, or error code 110 (status 400 in dialect
 * 0.2).
 */
export function isRefusal({ status, text }: Reply): boolean {
  return status === 401 || text.includes('"errorCode":110');
}
