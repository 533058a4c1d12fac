/**
 * Extends v3 authentication to the HTTP routes outside the v3 API, according to the tables in `http/route-rules.ts`.
 * One gate serves every listener and dialect.
 *
 * Invariants: a write is authorized against the cluster's authentication state, not a lagging member's (see
 * `AuthBarrier`). A read that takes time (a long poll, a stream, a quorum read) is authorized again before it returns
 * data, if that state has changed meanwhile.
 */

import { etcdError } from "@etcd-ts/proto";
import { promptMs } from "../../member/index.ts";
import type { Clock, HttpAnswer, HttpHandler, HttpRequest, HttpResponse, Logger } from "../../ports/index.ts";
import {
  type AccessRule,
  decodePath,
  failureResponse,
  httpWaitOf,
  isGetOrHead,
  messageResponse,
  type RouteRule,
  routeRuleOf,
} from "../http/index.ts";
import type { AuthBarrier } from "./auth-barrier.ts";
import type { V2AuthGuard } from "./auth-guard.ts";
import { type Outcomes, whenAllowed, whileAllowed } from "./authorized-answer.ts";

/** The authentication state of v3. */
export interface V3Login {
  readonly isEnabled: boolean;
  /** The v3 auth revision, which counts the changes to users and roles. */
  readonly revision: number;
  isRoot(request: HttpRequest): Promise<boolean>;
}

/** The dependencies of an `AccessGate`, including the authentication states of v2 and v3. */
export interface AccessGateParts {
  readonly clusterId: bigint;
  readonly v3: V3Login;
  readonly v2: V2AuthGuard;
  readonly barrier: AuthBarrier;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The access rules for the routes of one HTTP handler. */
export interface GatedRoutes {
  readonly rules: readonly RouteRule[];
  /**
   * Returns whether the handler would currently redirect a write on this route to the leader, instead of proposing it.
   */
  readonly redirects?: (route: RouteRule) => boolean;
}

/** A request with the rule that applies to it. */
interface Gated {
  readonly request: HttpRequest;
  readonly route: RouteRule;
  readonly rule: AccessRule;
}

const logIntervalMs = 60_000;

/** Enforces v3 authentication on the HTTP routes outside the v3 API. */
export class AccessGate {
  readonly #parts: AccessGateParts;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AccessGateParts) {
    this.#parts = parts;
  }

  /** Wraps a handler in the gate's checks. Paths must be decodable and canonical. */
  protect(handler: HttpHandler, { rules, redirects }: GatedRoutes): HttpHandler {
    return (request) => {
      const route = routeRuleOf(rules, decodePath(request.path) ?? request.path);
      const isGet = isGetOrHead(request);
      const rule = isGet ? route.read : route.write;
      if (rule === "public" || rule === "v3") return handler(request);
      const gated = { request, route, rule };
      if (route.effect === "reads" || (isGet && route.effect !== "replicated")) return this.#read(gated, handler);
      const mayBeStale = route.effect !== "local" && this.#parts.barrier.isNeeded && redirects?.(route) !== true;
      return mayBeStale ? this.#changeWhenCaughtUp(gated, handler) : this.#ifAllowed(gated, handler);
    };
  }

  /**
   * A version number of the authentication state. It changes whenever an earlier authorization decision may no longer
   * hold.
   */
  get #state(): number {
    const { v2, v3 } = this.#parts;
    return v3.isEnabled ? v3.revision * 2 + Number(v2.isEnabled) : -1;
  }

  #allows({ request, rule }: Gated): true | Promise<boolean> {
    const { v2, v3 } = this.#parts;
    if (!v3.isEnabled) return true;
    if (rule === "root" || !v2.isEnabled) return v3.isRoot(request);
    return rule === "v2" || v2.hasAnyAccess(request).then((has) => has || v3.isRoot(request));
  }

  #ifAllowed(gated: Gated, handler: HttpHandler): HttpAnswer {
    return whenAllowed(this.#allows(gated), this.#outcomes(gated, handler));
  }

  #outcomes(gated: Gated, handler: HttpHandler): Outcomes {
    return { serve: () => handler(gated.request), refuse: () => this.#reject(gated) };
  }

  /** Catching up can take a whole election. As in the proposer's queue, a write is dropped if its client gives up. */
  async #changeWhenCaughtUp(gated: Gated, handler: HttpHandler): Promise<HttpResponse> {
    const { barrier, clock } = this.#parts;
    const startMs = clock.nowMs();
    const failure = await barrier.catchUp();

    const isAwaited = httpWaitOf(gated.request)(clock.nowMs() - startMs > promptMs);
    const error = isAwaited ? failure : etcdError("canceled");
    return this.#ifAllowed(gated, error === undefined ? handler : () => this.#unavailable(gated.route, error));
  }

  /** Returns the response that the route's handler would have sent if its proposal had failed with `error`. */
  #unavailable(route: RouteRule, error: Error): HttpResponse {
    const headers = { "X-Etcd-Cluster-Id": this.#parts.clusterId.toString(16) };
    if (route.hasErrorCodes) return failureResponse({ code: 300, cause: error.message, index: 0 }, headers);
    return messageResponse(500, "Internal Server Error", headers);
  }

  #read(gated: Gated, handler: HttpHandler): HttpAnswer {
    let checkedIn: number | undefined;
    const allows = () => {
      if (checkedIn === this.#state) return true;
      checkedIn = this.#state;
      return this.#allows(gated);
    };
    return whileAllowed(allows, this.#outcomes(gated, handler));
  }

  #reject({ request, route }: Gated): HttpResponse {
    const { clock, log } = this.#parts;
    if (clock.nowMs() - this.#loggedMs >= logIntervalMs) {
      this.#loggedMs = clock.nowMs();
      log.warn(
        "rejected an HTTP request: v3 authentication is enabled, and the route needs a user with the role root",
        {
          route: route.path,
          method: request.method,
          "remote-addr": request.remoteAddress,
        },
      );
    }

    const cause = "Insufficient credentials";
    return route.hasErrorCodes ? failureResponse({ code: 110, cause, index: 0 }, {}) : messageResponse(401, cause);
  }
}
