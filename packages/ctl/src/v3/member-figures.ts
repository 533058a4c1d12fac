/** Reads the Prometheus metrics of the members at the endpoints. */
import { pageUrl } from "./page-url.ts";
import type { Session } from "./session.ts";

/** The metrics that `top` shows for one member. */
export interface MemberFigures {
  readonly endpoint: string;
  /** The number of gRPC calls that the member has handled since it started, by method name. */
  readonly requests: ReadonlyMap<string, number>;
  readonly watchers: number;
  readonly keys: number;
}

const responseTimeoutMs = 2_000;
const line = /^([a-z0-9_]+)(?:\{([^}]*)\})? (\S+)$/gm;

/**
 * Fetches and parses `/metrics` at every endpoint. An endpoint that does not serve its metrics is omitted from the
 * result.
 */
export async function readMemberFigures(session: Session): Promise<MemberFigures[]> {
  const { endpoints, isInsecure: _, ...tls } = await session.cluster();
  const found = await Promise.all(
    endpoints.map(async (endpoint): Promise<MemberFigures | undefined> => {
      const url = await pageUrl(session, endpoint, "/metrics");
      const page = await session.shell.fetchPage({ url, tls, timeoutMs: responseTimeoutMs }).catch(() => undefined);
      return page?.status === 200 ? parseFigures(endpoint, page.text) : undefined;
    }),
  );
  return found.filter((one) => one !== undefined);
}

/** One sample line of Prometheus metrics text. `labels` is the text between the braces. */
export interface Sample {
  readonly name: string;
  readonly labels: string;
  readonly value: number;
}

/** Parses Prometheus metrics text, and returns its samples in order. */
export function samplesOf(text: string): Sample[] {
  return [...text.matchAll(line)].map(([, name = "", labels = "", value]) => ({ name, labels, value: Number(value) }));
}

/** Extracts a member's figures from its Prometheus metrics. */
export function parseFigures(endpoint: string, text: string): MemberFigures {
  const requests = new Map<string, number>();
  const single = new Map<string, number>();
  for (const { name, labels, value } of samplesOf(text)) {
    const method = /grpc_method="([^"]*)"/.exec(labels)?.[1];
    if (name === "grpc_server_handled_total" && method !== undefined) {
      requests.set(method, (requests.get(method) ?? 0) + value);
    } else if (labels === "") single.set(name, value);
  }

  const watchers = single.get("etcd_debugging_mvcc_watcher_total") ?? 0;
  return { endpoint, requests, watchers, keys: single.get("etcd_debugging_mvcc_keys_total") ?? 0 };
}
