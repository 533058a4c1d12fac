/**
 * Sends requests for the logged-in user. Each has the `X-Etcd-Dashboard` header, which prevents CSRF: other sites
 * cannot send it.
 */
import type { HttpReply, HttpRequest } from "../adapters/index.ts";
import { errorOfReply, RequestError } from "./request-error.ts";

/** The HTTP transport: the browser's adapters, or fakes. */
export interface Http {
  readonly sendRequest: (request: HttpRequest) => Promise<HttpReply>;
  readonly readLines: (request: HttpRequest) => AsyncGenerator<string, HttpReply | undefined, undefined>;
}

/** A request's options, all of which have defaults. */
export interface Call {
  readonly method?: HttpRequest["method"];
  /** The request body. An object is sent as JSON, and a string as a URL-encoded form. */
  readonly body?: object | string;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number;
  /** An `Authorization` header to send in place of the connection's token, for an API that has its own users. */
  readonly authorization?: string | undefined;
}

const timeoutMsDefault = 10_000;

/** Sends requests to the member that served the page; `authorization`, if set, is sent as the header of that name. */
export class Connection {
  authorization: string | undefined;
  readonly #http: Http;

  constructor(http: Http) {
    this.#http = http;
  }

  /** Sends a request and returns its parsed JSON response. Throws a `RequestError` unless the request succeeded. */
  async ask<T>(path: string, call: Call = {}): Promise<T> {
    const reply = await this.reply(path, call);
    if (reply.status < 200 || reply.status > 299) throw errorOfReply(reply);
    return (reply.text === "" ? {} : JSON.parse(reply.text)) as T;
  }

  /** Returns the response, regardless of its status. Throws a `RequestError` only if there is no response. */
  async reply(path: string, call: Call = {}): Promise<HttpReply> {
    try {
      return await this.#http.sendRequest({ timeoutMs: timeoutMsDefault, ...this.#requestOf(path, call) });
    } catch (error) {
      throw new RequestError("unreachable", String(error));
    }
  }

  /** Yields the messages of a stream as they come; ends without an error when the signal is aborted. */
  async *follow<T>(path: string, call: Call): AsyncGenerator<T, void, undefined> {
    const lines = this.#http.readLines(this.#requestOf(path, call));
    try {
      for (let next = await lines.next(); ; next = await lines.next()) {
        if (next.done && next.value !== undefined) throw errorOfReply(next.value);
        if (next.done) return;
        const { result, error } = JSON.parse(next.value) as { result?: T; error?: object };
        if (error !== undefined) throw errorOfReply({ status: 500, text: JSON.stringify(error) });
        if (result !== undefined) yield result;
      }
    } catch (error) {
      if (call.signal?.aborted) return;
      throw error instanceof RequestError ? error : new RequestError("unreachable", String(error));
    } finally {
      await lines.return(undefined);
    }
  }

  #requestOf(path: string, { body, method, authorization = this.authorization, ...others }: Call): HttpRequest {
    const type = typeof body === "string" ? "application/x-www-form-urlencoded" : "application/json";
    const headers = {
      "X-Etcd-Dashboard": "1",
      ...(body === undefined ? {} : { "Content-Type": type }),
      ...(authorization === undefined ? {} : { Authorization: authorization }),
    };
    const text = typeof body === "object" ? JSON.stringify(body) : body;
    return { ...others, path, method: method ?? (body === undefined ? "GET" : "POST"), headers, body: text };
  }
}
