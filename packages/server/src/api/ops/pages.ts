/** Serves `/version`, `/metrics`, `/debug/vars`, and 3.4's `/config/local/log`. */
import { decodeDocument } from "@etcd-ts/proto";
import type { HttpRequest, HttpResponse, HttpRoute, LogLevel, Metrics } from "../../ports/index.ts";
import { jsonResponse, refuseMethod } from "../http/index.ts";
import type { OpsMember } from "./ops-member.ts";

/** The source of the `/metrics` response: its body and content type. */
export interface MetricsText {
  readonly contentType: string;
  text(): Promise<string>;
  /** Compresses a scrape for clients that accept gzip. Default: no compression. */
  readonly gzip?: (text: string) => Promise<Uint8Array>;
}

/** Serves `/version`. The storage version equals the cluster version; 3.4 did not report it. */
export function createVersion(options: { member: OpsMember; serverVersion: string; compat: "3.4" | "3.7" }): HttpRoute {
  const { member, serverVersion, compat } = options;
  return (request) => {
    if (request.path !== "/version") return undefined;
    const cluster = member.clusterVersion();
    const versions = {
      etcdserver: serverVersion,
      etcdcluster: cluster ?? "not_decided",
      ...(compat === "3.4" ? {} : { storage: cluster ?? "unknown" }),
    };
    return refuseMethod(request.method, ["GET"]) ?? jsonResponse(200, JSON.stringify(versions));
  };
}

/**
 * Serves `/metrics` for any HTTP method, as Prometheus' Go handler does, and counts the scrapes in the `promhttp_*`
 * metrics.
 */
export function createMetricsPage(options: { metrics: Metrics; text: MetricsText; path?: string }): HttpRoute {
  const { metrics, text, path = "/metrics" } = options;
  const inFlight = metrics.gauge({
    name: "promhttp_metric_handler_requests_in_flight",
    help: "Current number of scrapes being served.",
  });
  const [answered, failed] = ["200", "500", "503"].map((code) =>
    metrics.counter({
      name: "promhttp_metric_handler_requests_total",
      help: "Total number of scrapes by HTTP status code.",
      labels: { code },
    }),
  );

  const scrape = async (request: HttpRequest): Promise<HttpResponse> => {
    inFlight.inc();
    try {
      const page = await text.text();
      const compressed = acceptsGzip(request) ? await text.gzip?.(page) : undefined;
      answered!.inc();

      const headers = { "Content-Type": text.contentType, ...(compressed && { "Content-Encoding": "gzip" }) };
      return { status: 200, headers, body: compressed ?? page };
    } catch (error) {
      failed!.inc();
      throw error;
    } finally {
      inFlight.dec();
    }
  };

  return (request) => (request.path === path ? scrape(request) : undefined);
}

/** Returns whether `Accept-Encoding` names gzip with a weight above zero. */
function acceptsGzip({ headers }: HttpRequest): boolean {
  return (headers["accept-encoding"] ?? "").split(",").some((coding) => {
    const [name, weight = "q=1"] = coding.split(";").map((part) => part.trim().toLowerCase());
    return name === "gzip" && Number(weight.slice("q=".length)) > 0;
  });
}

/** Serves `/debug/vars` in the form of Go's expvar: one variable a line, sorted by name. */
export function createDebugVars(member: OpsMember): HttpRoute {
  return (request) => {
    if (request.path !== "/debug/vars") return undefined;
    const refusal = refuseMethod(request.method, ["GET"]);
    if (refusal !== undefined) return refusal;
    const lines = Object.entries(member.debugVars())
      .sort(([left], [right]) => (left < right ? -1 : 1))
      .map(([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`);
    const body = `{\n${lines.join(",\n")}\n}\n`;
    return { status: 200, headers: { "Content-Type": "application/json; charset=utf-8" }, body };
  };
}

/** Serves 3.4's `/config/local/log`: `PUT {"Level":"DEBUG"}` changes the log level until the next start. */
export function createLogLevel(member: OpsMember): HttpRoute {
  return (request) => {
    if (request.path !== "/config/local/log") return undefined;
    return refuseMethod(request.method, ["PUT"]) ?? changeLogLevel(request, member);
  };
}

const logLevels: Readonly<Record<string, LogLevel>> = {
  CRITICAL: "fatal",
  C: "fatal",
  ERROR: "error",
  "0": "error",
  E: "error",
  WARNING: "warn",
  "1": "warn",
  W: "warn",
  NOTICE: "info",
  "2": "info",
  N: "info",
  INFO: "info",
  "3": "info",
  I: "info",
  DEBUG: "debug",
  "4": "debug",
  D: "debug",
  TRACE: "debug",
  "5": "debug",
  T: "debug",
};

function changeLogLevel(request: HttpRequest, member: OpsMember): HttpResponse {
  const name = levelName(request.body);
  if (name === undefined) return badRequest("Invalid json body");
  const key = name.toUpperCase();
  const level = Object.hasOwn(logLevels, key) ? logLevels[key] : undefined;
  if (level === undefined) return badRequest(`Invalid log level ${name}`);
  member.setLogLevel(level);
  return { status: 204, headers: {}, body: "" };
}

/**
 * Returns the log level name in a JSON request body, or undefined if the body is invalid. Like Go, it matches the field
 * name case-insensitively.
 */
function levelName(body: Uint8Array): string | undefined {
  try {
    const fields = Object.entries(JSON.parse(decodeDocument(body)) as object);
    const value: unknown = fields.find(([name]) => name.toLowerCase() === "level")?.[1] ?? "";
    return typeof value === "string" ? value : undefined;
  } catch {
    return undefined;
  }
}

function badRequest(message: string): HttpResponse {
  return jsonResponse(400, JSON.stringify({ message }));
}
