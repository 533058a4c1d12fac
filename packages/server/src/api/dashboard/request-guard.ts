/**
 * Judges who may ask what below `api/`: once there are users, a caller needs a token of one, and sees the keys that this user may read. It is judged
 * by the very calls of v3 that would give the same away.
 */
import type { HttpRequest, HttpResponse, HttpRoute } from "../../ports/index.ts";
import { bytesToBase64 } from "./base64.ts";

/** Keys as requests of v3 name them. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** Empty for the key alone. */
  readonly rangeEnd: Uint8Array;
}

/** The JSON gateway, and whether users are judged at all. */
export interface RequestGuardParts {
  readonly gateway: HttpRoute;
  isAuthEnabled(): boolean;
}

const encoder = new TextEncoder();

/** Judges requests in the name of whoever sent them. */
export class RequestGuard {
  readonly #parts: RequestGuardParts;

  constructor(parts: RequestGuardParts) {
    this.#parts = parts;
  }

  /** Returns the refusal for a caller who is no user; undefined lets the request in. */
  async refusalOf(request: HttpRequest): Promise<HttpResponse | undefined> {
    if (!this.#parts.isAuthEnabled()) return undefined;
    const answer = await this.#ask(request, "/v3/maintenance/status", {});
    if (answer.status === 200) return undefined;
    // An empty request has nothing wrong in it but that nobody is named.
    return answer.status === 400 ? { ...answer, status: 401 } : answer;
  }

  /** Returns the refusal for a caller who may not read these keys. */
  async refusalToRead(request: HttpRequest, { key, rangeEnd }: KeyRange): Promise<HttpResponse | undefined> {
    if (!this.#parts.isAuthEnabled()) return undefined;
    const [from, to] = [key, rangeEnd].map(bytesToBase64);
    const range = { key: from, range_end: to, count_only: true, serializable: true };
    const answer = await this.#ask(request, "/v3/kv/range", range);
    return answer.status === 200 ? undefined : answer;
  }

  /** Returns the refusal for a caller without the role `root`. */
  async refusalUnlessRoot(request: HttpRequest): Promise<HttpResponse | undefined> {
    if (!this.#parts.isAuthEnabled()) return undefined;
    // This call requires root, and works without a quorum.
    const answer = await this.#ask(request, "/v3/usage/clients", {});
    return answer.status === 200 ? undefined : answer;
  }

  async #ask(request: HttpRequest, path: string, body: object): Promise<HttpResponse> {
    const { headers, remoteAddress, signal, connectionSignal } = request;
    const call = { method: "POST", path, query: "", headers, tls: undefined, remoteAddress, signal, connectionSignal };
    return (await this.#parts.gateway({ ...call, body: encoder.encode(JSON.stringify(body)) }))!;
  }
}
