/** Generates HTTP/1 requests, as latin1 text: ordinary ones, with up to two of the oddities that clients produce. */
import type { SeededRandom } from "../../harness/index.ts";

/** A request before it is serialized. Texts are UTF-8. */
interface Draft {
  method: string;
  path: string;
  query: string;
  version: string;
  headers: Record<string, string>;
  body: string;
  lineEnd: string;
}

/** A serialized request that closes its connection, and the names of its oddities. */
export interface GeneratedRequest {
  readonly text: string;
  readonly oddities: readonly string[];
}

const form = "application/x-www-form-urlencoded";
const names = [
  "a",
  "dir/b",
  "dir",
  "Zürich",
  "%E5%8C%97",
  "a%20b",
  "a+b",
  "a%2Fb",
  "a;b",
  "{a}|^`",
  '"a"<b>',
  "a\\b",
  "a#b",
];

/** Each API's requests, as method, target and body. `NAME` stands for a key name or value. */
const ordinary = {
  v3: [
    ...[
      "/health",
      "/health?serializable=true",
      "/health?exclude=NAME",
      "/version",
      "/metrics",
      "/debug/vars",
      "/",
      "/v3",
    ]
      .concat(["/livez", "/readyz?verbose", "/readyz/data_corruption", "/readyz?exclude=data_corruption"])
      .map((target) => `GET ${target}`),
    'POST /v3/kv/put {"key":"YQ==","value":"Yg=="}',
    'POST /v3/kv/range {"key":"YQ=="}',
    'POST /v3beta/kv/range?NAME {"key":"YQ==","count_only":true}',
    'POST /v3/kv/deleterange {"key":"YQ=="}',
    'POST /v3/lease/keepalive {"ID":1}',
    "POST /v3/lease/leases {}",
    "POST /v3/auth/status",
  ],
  v2: [
    ...["/v2/keys", "/v2/keys/NAME", "/v2/keys/dir?recursive=true&sorted=true", "/v2/auth/enable", "/v2/members"]
      .concat(["/v2/machines", "/v2/stats/store", "/v2/stats/self"])
      .map((target) => `GET ${target}`),
    "PUT /v2/keys/NAME value=NAME",
    "PUT /v2/keys/NAME?value=NAME",
    "PUT /v2/keys/NAME?prevValue=NAME value=NAME",
    "POST /v2/keys/queue value=NAME",
    "DELETE /v2/keys/NAME?recursive=true",
  ],
};

/** The APIs for which requests can be generated. */
export type HttpApi = keyof typeof ordinary;

type Oddity = (draft: Draft) => Partial<Draft>;

const header = (name: string, value: string): [string, Oddity] => [
  `${name}: ${value}`,
  ({ headers }) => ({ headers: { ...headers, [name]: value } }),
];
const percent = (char: string) => `%${char.charCodeAt(0).toString(16)}`;
const methods = ["GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "get", "UNKNOWN"];

const oddities: readonly (readonly [string, Oddity])[] = [
  ...methods.map((method): [string, Oddity] => [`method ${method}`, () => ({ method })]),
  ...Object.entries<Oddity>({
    "trailing slash": ({ path }) => ({ path: `${path}/` }),
    "leading slashes": ({ path }) => ({ path: `/${path}` }),
    "inner slashes": ({ path }) => ({ path: path.replace(/\/(?=[^/]*$)/, "//") }),
    "dot segment": ({ path }) => ({ path: `/.${path}` }),
    "parent segment": ({ path }) => ({ path: `/x/..${path}` }),
    "trailing dot": ({ path }) => ({ path: `${path}/.` }),
    "upper case": ({ path }) => ({ path: path.toUpperCase() }),
    "escaped first letter": ({ path }) => ({ path: path.replace(/(?<=^\/)[a-z]/, percent) }),
    "escaped last letter": ({ path }) => ({ path: path.replace(/(?<!%.?)[a-z]$/, percent) }),
    "escaped slash": ({ path }) => ({ path: path.replace(/(?<=.)\/(?=[^/]*$)/, "%2F") }),
    "broken escape": ({ path }) => ({ path: `${path}%zz` }),
    "absolute target": ({ path }) => ({ path: `http://localhost${path}` }),
    "empty query": ({ query }) => ({ query: query || "?" }),
    "raw UTF-8 in the query": ({ query }) => ({ query: `${query || "?"}&x=北京` }),
    "malformed query": ({ query }) => ({ query: `${query || "?"}&x=%&y;z` }),
    "HTTP/1.0": () => ({ version: "HTTP/1.0" }),
    "HTTP/1.0 without Host": ({ headers: { Host, ...headers } }) => ({ version: "HTTP/1.0", headers }),
    "bare line feeds": () => ({ lineEnd: "\n" }),
    "no Content-Type": ({ headers: { "Content-Type": type, ...headers } }) => ({ headers }),
    "folded header": ({ headers }) => ({ headers: { ...headers, "X-Folded": "a\r\n b" } }),
    "repeated Content-Length": ({ headers, body }) => ({
      headers: { ...headers, "content-length": String(Buffer.byteLength(body)) },
    }),
    "large header": ({ headers }) => ({ headers: { ...headers, Cookie: "a".repeat(100_000) } }),
    "h2c offer": ({ headers }) => ({ headers: { ...headers, Connection: "Upgrade, close", Upgrade: "h2c" } }),
  }),
  header("Transfer-Encoding", "chunked"),
  header("Expect", "100-continue"),
  header("Host", ""),
  header("Host", "etcd.default.svc:2379"),
  header("Origin", "http://localhost:8080"),
  header("Accept", "text/plain"),
  header("Accept-Encoding", "identity;q=0"),
  header("Content-Type", "application/json; charset=utf-8"),
  header("Content-Type", `${form}; charset=UTF-8`),
  header("Content-Type", "text/plain"),
  header("Authorization", "Basic YTpi"),
  header("Grpc-Timeout", "10S"),
  header("Grpc-Metadata-Hasleader", "true"),
  header("X-Name", "Zürich"),
  header("X-Empty", ""),
  header("TE", "trailers"),
  header("Range", "bytes=0-1"),
];

/** Returns the next request to an API. None of them waits for an event. */
export function generateRequest(random: SeededRandom, api: HttpApi): GeneratedRequest {
  const line = random.pick(ordinary[api]).replaceAll("NAME", () => random.pick(names));
  const [method = "", target = "", body = ""] = line.split(" ");
  const [path = "", query = ""] = target.split(/(?=\?)/);
  const headers = { Host: "localhost", Connection: "close", ...(body !== "" && { "Content-Type": form }) };
  const draft: Draft = { method, path, query, version: "HTTP/1.1", headers, body, lineEnd: "\r\n" };

  const chosen = Array.from({ length: random.pick([0, 1, 1, 1, 2, 2]) }, () => random.pick(oddities));
  for (const [, change] of chosen) Object.assign(draft, change(draft));
  return { text: Buffer.from(serialize(draft)).toString("latin1"), oddities: chosen.map(([name]) => name) };
}

function serialize({ method, path, query, version, headers, body, lineEnd }: Draft): string {
  const size = Buffer.byteLength(body);
  const isChunked = "Transfer-Encoding" in headers;
  const fields = { ...headers, ...(size > 0 && !isChunked && { "Content-Length": size }) };
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}`);
  const chunks = `${size > 0 ? `${size.toString(16)}\r\n${body}\r\n` : ""}0\r\n\r\n`;
  return [`${method} ${path}${query} ${version}`, ...lines, "", isChunked ? chunks : body].join(lineEnd);
}
