/**
 * Serves the routes below `api/` that the dashboard page requests, except for the v3 and v2 APIs. Some routes accept
 * `member=ID`, which forwards the request to that member.
 */

import { decodeDocument, grpcCodes, KeyValue, keysBelow } from "@etcd-ts/proto";
import { encodeBase64 } from "@etcd-ts/wire";
import { diagnose } from "../../features/doctor/index.ts";
import { joined } from "../../lib/bytes.ts";
import { prefixRange } from "../../lib/prefix.ts";
import type { Clock, HttpRequest, HttpResponse } from "../../ports/index.ts";
import { formatId, parseId } from "../../state/membership/index.ts";
import { bytesFromBase64 } from "./base64.ts";
import type { ChangeStreams } from "./change-stream.ts";
import { clusterReport } from "./cluster-report.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import type { FigureHistory } from "./figure-history.ts";
import { errorResponse, jsonLines, jsonResponse } from "./json-responses.ts";
import { searchKeys } from "./key-search.ts";
import { type Lock, locksMax, locksOf, type QueuedKey } from "./locks.ts";
import { type Activity, type ActivitySources, type ActivityTopic, activityReports } from "./member-activity.ts";
import { activityPath, historyPath } from "./peer-pages.ts";
import type { DashboardPeers, ReportCollector } from "./report-collector.ts";
import type { ClusterReport, LockReport, QuotaReport, SlowRequest } from "./reports.ts";
import type { KeyRange, RequestGuard } from "./request-guard.ts";

/** The dependencies of the dashboard API: the member, and the components that record its activity. */
export interface DashboardApiParts extends ActivitySources {
  readonly clock: Pick<Clock, "wallMs">;
  readonly peers: DashboardPeers;
  readonly guard: RequestGuard;
  readonly history: FigureHistory;
  readonly watch: ClusterWatch;
  readonly reports: ReportCollector;
  readonly changes: ChangeStreams;
  readonly isReadOnly: boolean;
  /** The name that the operator has given the cluster. */
  readonly title?: string | undefined;
  /** Returns the warnings about APIs that are open without a login. */
  warnings(): readonly string[];
}

/** The limits of one page of deleted keys, which keep it from delaying other requests. */
const deletedPage = { foundMax: 1_000, examinedMax: 20_000 };
/** Maximum number of value bytes that are reported for a lock holder or an election candidate. */
const lockValueBytesMax = 256;
const slash = Uint8Array.of(0x2f);
const noBytes = new Uint8Array(0);

type Answerer = (request: HttpRequest, query: URLSearchParams) => Promise<HttpResponse>;

/** Authorizes the requests below the dashboard's `api/` path, and dispatches them by route name. */
export class DashboardApi {
  readonly #parts: DashboardApiParts;
  readonly #answers = new Map<string, Answerer>([
    ["cluster", (request) => this.#cluster(request)],
    ["history", (_request, query) => this.#history(query)],
    ["slow", (request, query) => this.#slow(request, query)],
    ["clients", (request, query) => this.#forRoot("clients", request, query)],
    ["backup", (request, query) => this.#forRoot("backup", request, query)],
    ["holders", (request, query) => this.#forRoot("holders", request, query)],
    ["doctor", (request) => this.#doctor(request)],
    ["search", (request, query) => this.#search(request, query)],
    ["deleted", (request, query) => this.#deleted(request, query)],
    ["key-at", (request, query) => this.#keyAt(request, query)],
    ["changes", (request, query) => this.#changes(request, query)],
    ["watchers", (request, query) => this.#watchers(request, query)],
    ["leases", async (request) => this.#leases(request)],
    ["locks", (request) => this.#locks(request)],
  ]);

  constructor(parts: DashboardApiParts) {
    this.#parts = parts;
  }

  /** Serves the route with this name; undefined when there is none. */
  answer(name: string, request: HttpRequest): Promise<HttpResponse> | undefined {
    // The login page requests `quorum` without a token. The response reveals no more than `/health`, and the cluster's
    // title.
    const { member, title } = this.#parts;
    if (name === "quorum") return Promise.resolve(jsonResponse({ hasLeader: member.leaderId !== 0n, title }));

    const give = this.#answers.get(name);
    return give && this.#guarded(request, give);
  }

  async #guarded(request: HttpRequest, give: Answerer): Promise<HttpResponse> {
    if (request.method !== "GET") return errorResponse(405, "method not allowed: use GET", grpcCodes.unimplemented);
    return (await this.#parts.guard.refusalOf(request)) ?? give(request, new URLSearchParams(request.query));
  }

  async #cluster(request: HttpRequest): Promise<HttpResponse> {
    const { member, clock, reports, watch, isReadOnly, auditFailure } = this.#parts;
    const others = member.membership.others(member.memberId);
    await reports.refresh(others);
    watch.look();
    const response = clusterReport({
      member,
      reports,
      watch,
      now: clock.wallMs(),
      isReadOnly,
      auditFailure: auditFailure?.(),
    });
    const fullestQuota = this.#fullestQuota(request);
    const { title } = this.#parts;
    return jsonResponse({ ...response, title, warnings: this.#parts.warnings(), fullestQuota } satisfies ClusterReport);
  }

  #fullestQuota(request: HttpRequest): QuotaReport | undefined {
    const { member, guard } = this.#parts;
    let fullest: QuotaReport | undefined;
    for (const { prefix, usedBytes, maxBytes, usedKeys, maxKeys } of member.state.quotas.prefixes.list())
      for (const [unit, used, limit] of [
        ["bytes", usedBytes, maxBytes],
        ["keys", usedKeys, maxKeys],
      ] as const) {
        const isFuller = limit > 0 && used / limit > (fullest === undefined ? 0 : fullest.used / fullest.limit);
        if (isFuller && guard.mayRead(request, keysBelow(prefix)))
          fullest = { prefix: encodeBase64(prefix), unit, used, limit };
      }
    return fullest;
  }

  async #history(query: URLSearchParams): Promise<HttpResponse> {
    const since = query.get("since");
    if (since !== null && !/^\d{1,15}$/.test(since)) return invalid("since must be a whole number of milliseconds");
    const sinceMs = since === null ? undefined : Number(since);
    return (await this.#requestPeer(query, historyPath(sinceMs))) ?? jsonResponse(this.#parts.history.since(sinceMs));
  }

  /**
   * Requests `path` from the member that the `member` query parameter names, and returns its response or an error.
   * Returns undefined if the parameter is absent or names this member.
   */
  async #requestPeer(query: URLSearchParams, path: string): Promise<HttpResponse | undefined> {
    const { member, peers } = this.#parts;
    const wanted = query.get("member") ?? formatId(member.memberId);
    const other = member.membership.member(parseId(wanted) ?? 0n);
    if (other === undefined) return errorResponse(404, `member ${wanted} not found`, grpcCodes.notFound);
    if (other.id === member.memberId) return undefined;
    for (const url of peers.addressesOf(other)) {
      try {
        const { status, body } = await peers.ask(url, { method: "GET", path, body: noBytes });
        if (status === 200) return jsonResponse(body);
        const message = `${other.name} runs another etcd implementation or version, which does not report this`;
        return errorResponse(501, message, grpcCodes.unimplemented);
      } catch {
        // The member may still respond at its next address.
      }
    }
    return errorResponse(503, `${other.name || wanted} is unreachable`, grpcCodes.unavailable);
  }

  /** Responds with the `topic` report of the member that the query names, after passing the report through `filter`. */
  async #activity<Topic extends ActivityTopic>(
    topic: Topic,
    query: URLSearchParams,
    filter: (report: Activity<Topic>) => object,
  ): Promise<HttpResponse> {
    const response = await this.#requestPeer(query, activityPath(topic));
    if (response !== undefined && response.status !== 200) return response;
    const report: unknown =
      response === undefined
        ? activityReports[topic](this.#parts)
        : JSON.parse(decodeDocument(response.body as Uint8Array));
    return jsonResponse(filter(report as Activity<Topic>));
  }

  async #forRoot(topic: ActivityTopic, request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    return (await this.#parts.guard.refusalUnlessRoot(request)) ?? this.#activity(topic, query, (all) => all);
  }

  async #doctor(request: HttpRequest): Promise<HttpResponse> {
    const { guard, member } = this.#parts;
    return (await guard.refusalUnlessRoot(request)) ?? jsonResponse(diagnose(await member.doctor.examine()));
  }

  #slow(request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    const { guard } = this.#parts;
    const redacted = (one: SlowRequest): SlowRequest =>
      one.key !== null && guard.mayRead(request, rangeOf(one)) ? one : { ...one, key: null, rangeEnd: null };
    return this.#activity("slow", query, (all) =>
      all.filter(({ user }) => guard.maySeeRequestsOf(request, user)).map(redacted),
    );
  }

  async #search(request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    const [prefix, text, after] = ["prefix", "text", "after"].map((name) => bytesFromBase64(query.get(name) ?? ""));
    if (prefix === undefined || text === undefined || after === undefined)
      return invalid("prefix, text and after must be base64");
    const refusal = await this.#parts.guard.refusalToRead(request, keysBelow(prefix));
    if (refusal !== undefined) return refusal;
    const search = { prefix, text, after: query.has("after") ? after : undefined };
    const { keys, next } = searchKeys(this.#parts.member.store, search);
    return jsonResponse({ keys: keys.map(encodeBase64), next: next === undefined ? null : encodeBase64(next) });
  }

  async #deleted(request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    const [prefix, start] = ["prefix", "start"].map((name) => bytesFromBase64(query.get(name) ?? ""));
    const since = Number(query.get("since") ?? 0);
    if (prefix === undefined || start === undefined) return invalid("prefix and start must be base64");
    if (!(Number.isSafeInteger(since) && since >= 0)) return invalid("since must be a revision");

    const refusal = await this.#parts.guard.refusalToRead(request, keysBelow(prefix));
    if (refusal !== undefined) return refusal;

    const { store } = this.#parts.member;
    const { compactRevision, currentRevision } = store;
    const { keys, next } = store.deletedKeys({
      ...deletedPage,
      interval: { start: joined([prefix, start]), end: prefixRange(prefix).end },
      // A key's last value is at the revision before its deletion, which must still be readable.
      fromRevision: Math.max(since, compactRevision + 1),
      toRevision: currentRevision,
    });
    return jsonResponse({
      keys: keys.map(({ key, revision }) => ({ key: encodeBase64(key), revision })),
      next: next === undefined ? null : encodeBase64(next.subarray(prefix.length)),
      compactRevision,
    });
  }

  async #keyAt(request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    const prefix = bytesFromBase64(query.get("prefix") ?? "");
    const offset = Number(query.get("offset") ?? 0);
    if (prefix === undefined) return invalid("prefix must be base64");
    if (!(Number.isSafeInteger(offset) && offset >= 0)) return invalid("offset must be a non-negative integer");

    const refusal = await this.#parts.guard.refusalToRead(request, keysBelow(prefix));
    if (refusal !== undefined) return refusal;

    const key = this.#parts.member.store.keyAt(prefixRange(prefix), offset);
    return jsonResponse({ key: key === undefined ? null : encodeBase64(key) });
  }

  async #changes(request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    const prefix = bytesFromBase64(query.get("prefix") ?? "");
    const fromRevision = Number(query.get("from") ?? 0);
    if (prefix === undefined) return invalid("prefix must be base64");
    if (!(Number.isSafeInteger(fromRevision) && fromRevision >= 0)) return invalid("from must be a revision");
    const keys = keysBelow(prefix);
    const refusal = await this.#parts.guard.refusalToRead(request, keys);
    if (refusal !== undefined) return refusal;
    const login = this.#parts.guard.loginOf(request);
    return jsonLines(this.#parts.changes.follow({ ...keys, fromRevision, login, signal: request.signal }));
  }

  #watchers(request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    const { guard } = this.#parts;
    return this.#activity("watchers", query, (all) => all.filter((one) => guard.mayRead(request, rangeOf(one))));
  }

  /** Lists the leases whose keys the caller may all read. `LeaseLeases` fails unless that holds for every lease. */
  #leases(request: HttpRequest): HttpResponse {
    const { member, guard, owners } = this.#parts;
    const { store, authorizer } = member.auth;
    const by = { username: guard.loginOf(request).username, authRevision: store.revision };

    // Any user can revoke a lease without keys, so its ID is as private as the request that granted it.
    const isVisible = (id: bigint) =>
      member.lessor.held(id) === undefined
        ? guard.maySeeRequestsOf(request, owners.ownerOf(id)?.user)
        : authorizer.refusalOfLeaseRead(by, id) === undefined;
    const ids = member.lessor.leases().filter(isVisible);
    return jsonResponse(ids.map((id) => formatId(BigInt.asUintN(64, id))));
  }

  async #locks(request: HttpRequest): Promise<HttpResponse> {
    const { guard } = this.#parts;
    const responses: LockReport[] = [];
    for (const lock of locksOf(this.#parts.member)) {
      // A lock's queue consists of the keys below its name, so require read permission for those keys, not just for the
      // name.
      if (guard.mayRead(request, keysBelow(joined([lock.name, slash]))))
        responses.push(lockReport(lock, (key) => this.#valueExcerpt(key)));
      if (responses.length === locksMax) break;
    }
    return jsonResponse(responses);
  }

  #valueExcerpt(key: Uint8Array): string | null {
    const record = this.#parts.member.store.get(key);
    return record === undefined ? null : encodeBase64(KeyValue.decode(record).value.subarray(0, lockValueBytesMax));
  }
}

function rangeOf({ key, rangeEnd }: Pick<SlowRequest, "key" | "rangeEnd">): KeyRange {
  return { key: bytesFromBase64(key ?? "") ?? noBytes, rangeEnd: bytesFromBase64(rangeEnd ?? "") ?? noBytes };
}

function invalid(message: string): HttpResponse {
  return errorResponse(400, message, grpcCodes.invalidArgument);
}

function lockReport({ name, queue }: Lock, excerptOf: (key: Uint8Array) => string | null): LockReport {
  const shown = ({ key, lease, createRevision, isForeign }: QueuedKey) => ({
    key: encodeBase64(key),
    lease: formatId(BigInt.asUintN(64, lease)),
    createRevision,
    value: excerptOf(key),
    ...(isForeign && { isForeign }),
  });
  const [holder, ...waiting] = queue.map(shown);
  return { name: encodeBase64(name), holder: holder!, waiting };
}
