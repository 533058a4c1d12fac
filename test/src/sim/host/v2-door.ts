/**
 * The v2 API of a simulated member: the route that its HTTP listener would call, and requests as clients send them.
 * Simulated requests thus take the same path as real ones, through form parsing, validation, the Raft log and the v2
 * tree.
 */
import {
  type Clock,
  createV2Member,
  createV2Routes,
  type HttpRequest,
  type HttpResponse,
  type HttpRoute,
  type Logger,
  type Member,
  V2AuthGuard,
  V2AuthStore,
  type V2Dialect,
} from "@etcd-ts/server";

/** Dependencies of the v2 API of one member. */
export interface V2DoorParts {
  readonly member: Member;
  readonly clock: Clock;
  readonly log: Logger;
  readonly dialect: V2Dialect;
}

/** The parameters of a request. Undefined ones are not sent. */
export type V2Form = Readonly<Record<string, string | undefined>>;

/** A v2 request for one key, as a client sends it. */
export interface V2Asked {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The key's path, with a leading `/`. */
  readonly key: string;
  readonly form: V2Form;
}

/** A stub for password hashing, because no schedule enables v2 authentication. */
const passwords = {
  hash: () => Promise.reject(new Error("no schedule makes users")),
  matches: () => Promise.resolve(false),
};
const notFound: HttpResponse = { status: 404, headers: {}, body: "" };
const encoder = new TextEncoder();

/** Returns the HTTP handler of a member's v2 API. Errors that it throws are logged, as the real listener does. */
export function openV2({ member: inner, clock, log, dialect }: V2DoorParts): HttpRoute {
  const member = createV2Member(inner, { clock, stats: undefined });
  const store = new V2AuthStore({ member, passwords });
  const guard = new V2AuthGuard({ store, passwords, trustsCertificates: false });
  const route = createV2Routes({ member, dialect, auth: { store, guard } });

  return async (request) => {
    try {
      return (await route(request)) ?? notFound;
    } catch (error) {
      log.error("a v2 request failed", { error });
      throw error;
    }
  };
}

/** Sends a request. An exception from the handler becomes a 500 response, as in the real listener. */
export async function askV2(route: HttpRoute, asked: V2Asked, signal: AbortSignal): Promise<HttpResponse> {
  try {
    const response = await route(requestOf(asked, signal));
    return response ?? notFound;
  } catch (error) {
    return { status: 500, headers: {}, body: String(error) };
  }
}

function requestOf({ method, key, form }: V2Asked, signal: AbortSignal): HttpRequest {
  const text = textOf(form);
  const inBody = method === "PUT" || method === "POST";
  return {
    method,
    path: `/v2/keys${key}`,
    query: inBody ? "" : text,
    headers: inBody ? { "content-type": "application/x-www-form-urlencoded" } : {},
    body: inBody ? encoder.encode(text) : new Uint8Array(0),
    tls: undefined,
    remoteAddress: "simulation",
    signal,
  };
}

/** Encodes a form for a request. */
export function textOf(form: V2Form): string {
  const pairs = Object.entries(form).filter(([, value]) => value !== undefined);
  return pairs.map(([name, value]) => `${name}=${encodeURIComponent(value!)}`).join("&");
}
