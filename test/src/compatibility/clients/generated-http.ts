/**
 * Differential test of the HTTP APIs against Go etcd, on generated requests. Whatever succeeds or is redirected there
 * must get the same response here.
 */
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { SeededRandom, type ServerProcess } from "../../harness/index.ts";
import { type GeneratedRequest, generateRequest, type HttpApi } from "./generated-requests.ts";

const responseTimeoutMs = 20_000;

/**
 * The responses of Go etcd that are compared. The v2 API reports ordinary outcomes, such as a failed comparison, as
 * errors. Its reference is etcd 3.4, whose redirects to other paths are not those of 3.7. 3.7 escapes a
 * redirect's path a second time, which leads nowhere.
 */
const servedForms: Readonly<Record<HttpApi, RegExp>> = {
  v3: /^(2|307 [^%?]*(\?|$))/,
  v2: /^(2|301 \/v2\/|(403|404|412) .*"errorCode")/,
};

/** The differences that `docs/apis.md` lists. Such requests are not sent. */
const intendedDifferences: readonly ((request: GeneratedRequest) => boolean)[] = [
  ({ oddities, text }) =>
    oddities.includes("bare line feeds") && (!/^(GET|HEAD) /.test(text) || /content-length|chunked/i.test(text)),
  ({ oddities }) =>
    oddities.some((name) => /^(folded header|repeated Content-Length|method (get|UNKNOWN))$/.test(name)),
  ({ text }) => text.includes("Origin:") && text.includes("Host: etcd.default.svc"),
  ({ text }) => text.includes("HTTP/1.0") && text.includes("chunked"),
  ({ text }) => /^POST .*prevValue=/.test(text),
  ({ text }) => /^(PUT|POST) .*\r?\nvalue=/s.test(text) && !text.includes("x-www-form-urlencoded"),
];

/** The servers to compare, and the requests to generate. */
export interface GeneratedHttpOptions {
  readonly ours: ServerProcess;
  readonly go: ServerProcess;
  readonly api: HttpApi;
  readonly seed: number;
  readonly count: number;
}

/** Returns how many of the requests Go etcd served, and a report of each difference. */
export async function compareHttp(options: GeneratedHttpOptions): Promise<{ served: number; differences: string[] }> {
  const { ours, go, api, seed, count } = options;
  const random = new SeededRandom(seed);
  const result = { served: 0, differences: [] as string[] };

  for (let at = 0; at < count; at++) {
    const request = generateRequest(random, api);
    if (intendedDifferences.some((applies) => applies(request))) continue;

    const wanted = await exchange(go, request.text);
    if (!servedForms[api].test(wanted)) continue;

    result.served++;
    const got = await exchange(ours, request.text);
    // etcd 3.4 redirects v2 paths with 301, after which a client loses its method or its body.
    if (got === wanted.replace(/^301/, "307")) continue;
    const report = [`seed ${seed}, request ${at}: ${JSON.stringify(request)}`, `Go ${wanted}`, `ours ${got}`];
    result.differences.push(report.map((line) => line.slice(0, 500)).join("\n  "));
  }
  return result;
}

/** Returns the status of a response, and its location or body without what differs between members. */
async function exchange({ ports }: ServerProcess, request: string): Promise<string> {
  const socket = connect({ port: ports[0], host: "127.0.0.1", signal: AbortSignal.timeout(responseTimeoutMs) });
  socket.write(request, "latin1");
  const response = String(await buffer(socket).catch(String)).replace(/^HTTP\S+ 100 .*\r\n\r\n/, "");

  const [head = "", ...rest] = response.split("\r\n\r\n");
  const framed = rest.join("\r\n\r\n");
  const body = /^transfer-encoding/im.test(head) ? framed.replace(/(^|\r\n)[\da-f]+\r\n(\r\n$)?/g, "") : framed;
  const status = head.split(" ")[1] ?? response;

  // Go's redirect also replaces `/v3beta` and completes `/v3`, which makes no difference to a client that follows it.
  const location = /^location: (.*)/im.exec(head)?.[1]?.replace(/^\/v3(beta)?\/?/, "/v3/");
  return `${status} ${location ?? masked(body)}`;
}

/** Returns the sorted words of a body, because Go lists v2 keys and health checks in any order. */
function masked(body: string): string {
  if (/^# HELP|"cmdline"|"leaderInfo"|"getsSuccess"|"peerURLs"|"etcdserver"|^http:/.test(body))
    return "about the member";

  return body
    .replace(/"header":\s*\{.*?\}/g, "")
    .replace(/\d+/g, "0")
    .split(/[\s,[\]{}]+/)
    .sort()
    .join(" ");
}
