/**
 * A client for the HTTP API of etcd 2. It tries the next member when one does not respond, and can discover the client
 * URLs of all members from the first member that responds.
 */
import { binaryText, encodeBase64 } from "@etcd-ts/data";
import { encodeText } from "@etcd-ts/proto";
import type { PageResponse, PageTls, Shell } from "../ports/index.ts";
import { bytesOf } from "../text/index.ts";

/** The cluster's endpoints and the credentials. */
export interface V2Cluster {
  readonly endpoints: readonly string[];
  readonly tls: PageTls;
  readonly user: { readonly name: string; readonly password: string } | undefined;
  /** Maximum time to wait for the first part of a member's response. */
  readonly timeoutMs: number;
  /** Whether to print every request as a curl command. */
  readonly isDebug: boolean;
}

/** A request for a path below `/v2`. */
export interface V2Request {
  readonly path: string;
  readonly method?: string;
  readonly query?: Readonly<Record<string, string>>;
  /** Fields to send as a URL-encoded form. If `form` is absent, `json` is sent as the body. */
  readonly form?: Readonly<Record<string, string>>;
  readonly json?: unknown;
  /** Whether to send the request to one member only, because a retry might apply it twice. */
  readonly isOnce?: boolean;
  /** Whether the request is a long poll, which has no timeout. */
  readonly isLongPoll?: boolean;
}

/** Thrown when every endpoint is unreachable or returns a 5xx status. `reasons` has the error of each endpoint. */
export class ClusterError extends Error {
  override readonly name = "ClusterError";
  readonly reasons: readonly string[];
  /** True if no member sent any HTTP response, not even a server error. */
  readonly isUnreachable: boolean;

  constructor(reasons: readonly string[], isUnreachable: boolean) {
    const list = reasons.map((reason, at) => `; error #${at}: ${reason}\n`).join("");
    super(`client: etcd cluster is unavailable or misconfigured${list}`);
    this.reasons = reasons;
    this.isUnreachable = isUnreachable;
  }
}

/** Sends the v2 requests of one command, with failover between the endpoints. */
export class V2Client {
  readonly #shell: Shell;
  readonly #cluster: V2Cluster;
  #endpoints: readonly string[];

  constructor(shell: Shell, cluster: V2Cluster) {
    this.#shell = shell;
    this.#cluster = cluster;
    this.#endpoints = cluster.endpoints;
  }

  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  /** The certificate files for requests to the members. */
  get tls(): PageTls {
    return this.#cluster.tls;
  }

  /**
   * Replaces the configured endpoints with those that the members advertise. Returns false if the member list has no
   * client URLs.
   */
  async sync(): Promise<boolean> {
    const { status, text } = await this.ask({ path: "/members" });
    if (status !== 200) return true;
    const { members = [] } = parseJson(text) as { members?: readonly { clientURLs?: readonly string[] }[] };
    const published = members.flatMap(({ clientURLs }) => clientURLs ?? []);
    if (published.length > 0) this.#endpoints = published;
    return published.length > 0;
  }

  /**
   * Sends the request to each endpoint in turn, and returns the first response below status 500. Throws if there is
   * none.
   */
  async ask(request: V2Request): Promise<PageResponse> {
    const reasons: string[] = [];
    let isUnreachable = true;
    for (const endpoint of this.#endpoints) {
      try {
        const response = await this.#requestAt(endpoint, request);
        if (response.status < 500) return response;
        isUnreachable = false;
        const isLeaderless = response.status === 500 || response.status === 503;
        const what = isLeaderless ? "has no leader" : `returns server error [${response.status}]`;
        reasons.push(`client: etcd member ${endpoint} ${what}`);
      } catch (error) {
        reasons.push((error as Error).message);
      }
      if (request.isOnce === true) throw new Error(reasons[0]);
    }

    throw new ClusterError(reasons, isUnreachable);
  }

  #requestAt(
    endpoint: string,
    { path, method = "GET", query = {}, form, json, isLongPoll }: V2Request,
  ): Promise<PageResponse> {
    const { tls, user, timeoutMs, isDebug } = this.#cluster;
    const parameters = formOf(query);

    const url = `${endpoint.replace(/\/$/, "")}/v2${path}${parameters === "" ? "" : `?${parameters}`}`;
    const body = form !== undefined ? formOf(form) : json === undefined ? undefined : JSON.stringify(json);
    if (isDebug) {
      this.#shell.err(
        `cURL Command: curl -X ${method} ${url}${body === undefined ? "" : ` -d ${JSON.stringify(body)}`}\n`,
      );
    }

    const type = form !== undefined ? "application/x-www-form-urlencoded" : "application/json";
    return this.#shell.fetchPage({
      url,
      method,
      tls,
      headers: {
        ...(body !== undefined && {
          "content-type": type,
          "content-length": String(encodeText(body).length),
        }),
        ...(user && { authorization: `Basic ${encodeBase64(bytesOf(`${user.name}:${user.password}`))}` }),
      },
      ...(body !== undefined && { body }),
      ...(isLongPoll !== true && { timeoutMs }),
    });
  }
}

/** Percent-encodes the bytes of a text, including those that are not UTF-8. */
export function percentEncode(text: string): string {
  const escapeByte = (char: string): string => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`;
  return binaryText(bytesOf(text)).replace(/[^\w.~-]/g, escapeByte);
}

function formOf(fields: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${percentEncode(value).replaceAll("%20", "+")}`);
  return pairs.join("&");
}

/** Parses a response. Throws with etcdctl's message if it is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new Error("client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint", {
      cause,
    });
  }
}
