/** `/v2/members`: lists, adds and removes members, and updates their peer URLs. */
import { decodeDocument, EtcdError } from "@etcd-ts/proto";
import { quote } from "../../lib/go-json.ts";
import type { HttpRequest, HttpResponse } from "../../ports/index.ts";
import { canConnectTo, parseUrl } from "../../state/membership/index.ts";
import { jsonResponse, messageResponse, parseMediaType, plainError, refuseMethod } from "../http/index.ts";
import type { V2AuthGuard } from "./auth-guard.ts";
import type { ClusterMember, MembershipOutcome, V2Member } from "./v2-member.ts";

/** Differences in `/v2/members` between etcd releases. */
export interface MembersDialect extends PeerUrlRules {
  /** The prefix of error messages: `etcdserver` in 2.3, and `membership` in later releases. */
  readonly errorSource: "etcdserver" | "membership";
  /** Whether the last member can be removed, which 3.4 forbids. */
  readonly removesLastMember: boolean;
}

/** The dependencies of the `/v2/members` handler: the member, its auth guard, and the release to emulate. */
export interface MembersParts {
  readonly member: V2Member;
  readonly dialect: MembersDialect;
  readonly guard: V2AuthGuard;
}

const methods = ["GET", "POST", "DELETE", "PUT"];

/** Returns the handler of `/v2/members`. Its `rest` parameter is the decoded path after that prefix. */
export function createMembers(parts: MembersParts): (request: HttpRequest, rest: string) => Promise<HttpResponse> {
  return async (request, rest) => {
    const refusal = refuseMethod(request.method, methods);
    if (refusal !== undefined) return refusal;
    if (request.method !== "GET" && !(await parts.guard.mayAdminister(request)))
      return messageResponse(401, "Insufficient credentials");

    const headers = { "X-Etcd-Cluster-Id": parts.member.clusterId.toString(16) };
    const call = { ...parts, headers, name: rest.startsWith("/") ? rest.slice(1) : rest };
    try {
      if (request.method === "GET") return show(call);
      if (request.method === "POST") return await add(request, call);
      return await (request.method === "PUT" ? update(request, call) : remove(call));
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code === "notCapable") return messageResponse(501, error.message, call.headers);
      return messageResponse(500, "Internal Server Error", call.headers);
    }
  };
}

interface Call extends MembersParts {
  readonly headers: Readonly<Record<string, string>>;
  readonly name: string;
}

function show({ member, headers, name }: Call): HttpResponse {
  if (name === "") return jsonResponse(200, `{"members":[${member.members().map(formatMember).join(",")}]}\n`, headers);
  if (name !== "leader") return messageResponse(404, "Not found", headers);
  const leaderId = member.leaderId();
  const leader = member.members().find(({ id }) => id === leaderId);
  if (leader === undefined) return messageResponse(503, "During election", headers);
  return jsonResponse(200, `${formatMember(leader)}\n`, headers);
}

async function add(request: HttpRequest, call: Call): Promise<HttpResponse> {
  const urls = readPeerUrls(request, call);
  if ("status" in urls) return urls;
  const outcome = await call.member.addMember(urls.peerUrls);
  if (typeof outcome === "string") return settle(outcome, { ...call, id: 0n });
  return jsonResponse(201, `${formatMember(outcome)}\n`, call.headers);
}

async function update(request: HttpRequest, call: Call): Promise<HttpResponse> {
  const id = memberId(call);
  if (typeof id !== "bigint") return id;
  const urls = readPeerUrls(request, call);
  if ("status" in urls) return urls;
  return settle(await call.member.updateMember(id, urls.peerUrls), { ...call, id });
}

async function remove(call: Call): Promise<HttpResponse> {
  const id = memberId(call);
  if (typeof id !== "bigint") return id;
  const members = call.member.members();
  // A member that uses a journal has no peer URLs. It is exempt here, because `removeMember` rejects it with a more
  // specific error.
  const isLast = members.length === 1 && members[0]?.id === id && members[0].peerUrls.length > 0;
  if (isLast && !call.dialect.removesLastMember) return messageResponse(500, "Internal Server Error", call.headers);
  return settle(await call.member.removeMember(id), { ...call, id });
}

/** Converts the outcome of a membership change to an HTTP response, which is empty on success. */
function settle(outcome: MembershipOutcome, { id, dialect, headers }: Call & { id: bigint }): HttpResponse {
  switch (outcome) {
    case "idExists":
      return messageResponse(409, `${dialect.errorSource}: ID exists`, headers);
    case "peerUrlExists":
      return messageResponse(409, `${dialect.errorSource}: peerURL exists`, headers);
    case "notFound":
      return messageResponse(404, `No such member: ${id.toString(16)}`, headers);
    case "removed":
      return messageResponse(410, `Member permanently removed: ${id.toString(16)}`, headers);
    case "done":
      return { status: 204, headers, body: "" };
    default:
      return outcome satisfies never;
  }
}

function memberId({ name, headers }: Call): bigint | HttpResponse {
  if (name === "") return plainError(405, "Method Not Allowed", headers);
  if (!/^[0-9a-fA-F]{1,16}$/.test(name)) return messageResponse(404, `No such member: ${name}`, headers);
  return BigInt(`0x${name}`);
}

function readPeerUrls(request: HttpRequest, { headers, dialect }: Call): { peerUrls: string[] } | HttpResponse {
  const declared = request.headers["content-type"] ?? "";
  const type = declared.includes(";") ? parseMediaType(declared).type : declared;
  if (type !== "application/json")
    return messageResponse(415, `Bad Content-Type ${type}, accept application/json`, headers);

  let fields: unknown;
  try {
    fields = JSON.parse(decodeDocument(request.body));
  } catch {
    const isEmpty = request.body.length === 0;
    const why = isEmpty ? "unexpected end of JSON input" : "invalid character looking for beginning of value";
    return messageResponse(400, why, headers);
  }

  if (typeof fields !== "object" || fields === null)
    return messageResponse(400, "json: cannot unmarshal value into Go value of type struct", headers);

  const urls: unknown = (fields as Record<string, unknown>)["peerURLs"] ?? [];
  if (!Array.isArray(urls) || !urls.every((url) => typeof url === "string"))
    return messageResponse(
      400,
      "json: cannot unmarshal value into Go struct field .peerURLs of type []string",
      headers,
    );

  const problem = checkPeerUrls(urls, dialect);
  if (problem !== undefined) return messageResponse(400, problem, headers);
  return { peerUrls: urls.map((url) => url.trim()).toSorted() };
}

/** Returns a member as JSON, its id in hexadecimal. */
function formatMember({ id, name, peerUrls, clientUrls }: ClusterMember): string {
  const list = (urls: readonly string[]): string => `[${urls.map(quote).join(",")}]`;
  const urls = `"peerURLs":${list(peerUrls)},"clientURLs":${list(clientUrls)}`;
  return `{"id":"${id.toString(16)}","name":${quote(name)},${urls}}`;
}

/** The rules by which a release validates peer URLs. */
interface PeerUrlRules {
  /** The allowed schemes of a peer URL, as text for error messages, such as "http or https". */
  readonly schemes: string;
  readonly allowsUnixUrls: boolean;
}

/** Returns the error message for an empty list or for the first invalid URL; undefined if all URLs are valid. */
function checkPeerUrls(urls: readonly string[], { schemes, allowsUnixUrls }: PeerUrlRules): string | undefined {
  if (urls.length === 0) return "no valid URLs given";
  for (const url of urls.map((one) => one.trim())) {
    const parts = /^(?:([a-zA-Z][a-zA-Z0-9+.-]*):\/\/)?([^/?#]*)(.*)$/.exec(url);
    const scheme = parts?.[1]?.toLowerCase() ?? "";
    const isUnix = scheme === "unix" || scheme === "unixs";
    if (scheme !== "http" && scheme !== "https" && !(isUnix && allowsUnixUrls))
      return `URL scheme must be ${schemes}: ${url}`;
    if (!isUnix && !/^(?:[^:@]*@)?(?:\[[^\]]*\]|[^:]*):[^:]*$/.test(parts?.[2] ?? ""))
      return `URL address does not have the form "host:port": ${url}`;
    if (!isUnix && (parts?.[3] ?? "") !== "") return `URL must not contain a path: ${url}`;

    const parsed = parseUrl(url);
    if (!parsed.ok) return parsed.error;
    if (!canConnectTo(parsed.value)) return `invalid port: ${url}`;
  }
  return undefined;
}
