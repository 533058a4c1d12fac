/**
 * Authorizes the requests below `api/`. With authentication enabled, a caller needs a token, and sees only the keys
 * that its user may read. The `refusal…` methods check a request with a v3 call that needs the same permission, so rate
 * limits and the audit log apply to it too.
 */

import { encodeText, grpcCodes } from "@etcd-ts/proto";
import { encodeBase64 } from "@etcd-ts/wire";
import type { HttpRequest, HttpResponse, HttpRoute } from "../../ports/index.ts";
import type { Auth, Login } from "../../state/auth/index.ts";
import { errorResponse } from "./json-responses.ts";

/** A key or key range, in the form that v3 requests use. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** The exclusive end of the range; empty for a single key. */
  readonly rangeEnd: Uint8Array;
}

/** The dependencies of a `RequestGuard`: the JSON gateway and the authentication state. */
export interface RequestGuardParts {
  readonly gateway: HttpRoute;
  readonly auth: Auth;
  /** Returns the login of a request's sender, which is anonymous unless the credentials are valid. */
  loginOf(request: HttpRequest): Login;
  /** Returns whether the sender of a request may read these keys, without making a call. */
  mayRead(request: HttpRequest, keys: KeyRange): boolean;
}

/** Authorizes requests with the credentials of their sender. */
export class RequestGuard {
  readonly #parts: RequestGuardParts;

  constructor(parts: RequestGuardParts) {
    this.#parts = parts;
  }

  loginOf(request: HttpRequest): Login {
    return this.#parts.loginOf(request);
  }

  /** Returns the error response for an unauthenticated caller, or undefined to allow the request. */
  async refusalOf(request: HttpRequest): Promise<HttpResponse | undefined> {
    if (!this.#parts.auth.store.isEnabled) return undefined;
    const response = await this.#ask(request, "/v3/maintenance/status", {});
    if (response.status === 200) return undefined;
    // The Status request has no fields, so a 400 can only mean that the caller sent no credentials.
    return response.status === 400 ? { ...response, status: 401 } : response;
  }

  /**
   * Returns whether the caller may read these keys. It only filters reports, so the check is neither audited nor
   * rate-limited.
   */
  mayRead(request: HttpRequest, keys: KeyRange): boolean {
    return this.#parts.mayRead(request, keys);
  }

  /**
   * Returns whether the caller may see the requests of `user`. Callers may see their own requests, and those with the
   * role `root` may see everyone's.
   */
  maySeeRequestsOf(request: HttpRequest, user: string | undefined): boolean {
    const { store } = this.#parts.auth;
    if (!store.isEnabled) return true;
    const caller = this.loginOf(request).username;
    return caller !== "" && (caller === user || store.permissionsOf(caller)?.isRoot === true);
  }

  /**
   * Returns an error response if the caller may not read these keys or has exceeded a rate limit; otherwise undefined.
   */
  async refusalToRead(request: HttpRequest, { key, rangeEnd }: KeyRange): Promise<HttpResponse | undefined> {
    const [from, to] = [key, rangeEnd].map(encodeBase64);
    const range = { key: from, range_end: to, count_only: true, serializable: true };
    const response = await this.#ask(request, "/v3/kv/range", range);
    if (response.status !== 200) return response;
    // Authentication may have been enabled while the call was queued.
    const isAllowed = this.mayRead(request, { key, rangeEnd });
    return isAllowed ? undefined : errorResponse(403, "etcdserver: permission denied", grpcCodes.permissionDenied);
  }

  /**
   * Returns an error response if authentication is enabled and the caller lacks the role `root`; otherwise undefined.
   */
  async refusalUnlessRoot(request: HttpRequest): Promise<HttpResponse | undefined> {
    if (!this.#parts.auth.store.isEnabled) return undefined;
    // Use this call as a permission probe: it requires root, and works without a quorum.
    const response = await this.#ask(request, "/v3/usage/clients", {});
    return response.status === 200 ? undefined : response;
  }

  async #ask(request: HttpRequest, path: string, body: object): Promise<HttpResponse> {
    const { headers, tls, remoteAddress, signal, connectionSignal } = request;
    const call = { method: "POST", path, query: "", headers, tls, remoteAddress, signal, connectionSignal };
    return (await this.#parts.gateway({ ...call, body: encodeText(JSON.stringify(body)) }))!;
  }
}
