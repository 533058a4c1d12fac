/** The answers below `api/` that the page asks for, but for those of v3 and v2. All are of this member's own state, as of now. */
import { grpcCodes } from "@etcd-ts/proto";
import { keyBytes } from "../../lib/key-string.ts";
import { formatId, parseId } from "../../membership/index.ts";
import type { Clock, HttpRequest, HttpResponse, PeerClient } from "../../ports/index.ts";
import type { ChildAnswer, ClusterAnswer, LockAnswer, SlowRequest, WatchedAnswer } from "./answers.ts";
import { bytesFromBase64, bytesToBase64 } from "./base64.ts";
import type { ChangeStreams } from "./change-stream.ts";
import { childrenOf, endOfPrefix } from "./children.ts";
import { clusterAnswer } from "./cluster-answer.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import type { DashboardMember } from "./dashboard-member.ts";
import type { FigureHistory } from "./figure-history.ts";
import { errorAnswer, jsonAnswer, jsonLines } from "./json-answers.ts";
import { type Lock, locksOf, type QueuedKey } from "./locks.ts";
import { historyPath } from "./peer-pages.ts";
import type { ReportCollector } from "./report-collector.ts";
import type { KeyRange, RequestGuard } from "./request-guard.ts";
import type { SlowRequests } from "./slow-requests.ts";

/** The member, and what was noted about it. */
export interface DashboardApiParts {
  readonly member: DashboardMember;
  readonly clock: Pick<Clock, "wallMs">;
  readonly peers: PeerClient;
  readonly guard: RequestGuard;
  readonly history: FigureHistory;
  readonly watch: ClusterWatch;
  readonly reports: ReportCollector;
  readonly slow: SlowRequests;
  readonly changes: ChangeStreams;
  readonly isReadOnly: boolean;
  /** Returns the warnings about APIs that are open without a login. */
  warnings(): readonly string[];
}

const childrenMax = 1_000;
const slowMax = 50;
const locksMax = 200;
const watchedMax = 200;
/** Ranges that are looked at to find those. */
const rangesMax = 20_000;
const noBytes = new Uint8Array(0);

/** Answers by name; each takes the request and its parameters. */
export class DashboardApi {
  readonly #parts: DashboardApiParts;
  readonly #answers = new Map<string, (request: HttpRequest, query: URLSearchParams) => Promise<HttpResponse>>([
    ["cluster", () => this.#cluster()],
    ["history", (_request, query) => this.#history(query)],
    ["slow", (request) => this.#slow(request)],
    ["children", (request, query) => this.#children(request, query)],
    ["changes", (request, query) => this.#changes(request, query)],
    ["watchers", (request) => this.#watchers(request)],
    ["locks", (request) => this.#locks(request)],
  ]);

  constructor(parts: DashboardApiParts) {
    this.#parts = parts;
  }

  /** Answers the request for what has this name; undefined when nothing has. */
  answer(name: string, request: HttpRequest): Promise<HttpResponse> | undefined {
    const give = this.#answers.get(name);
    return give && this.#guarded(request, give);
  }

  async #guarded(
    request: HttpRequest,
    give: (request: HttpRequest, query: URLSearchParams) => Promise<HttpResponse>,
  ): Promise<HttpResponse> {
    if (request.method !== "GET") return errorAnswer(405, "method not allowed: use GET", grpcCodes.unimplemented);
    return (await this.#parts.guard.refusalOf(request)) ?? give(request, new URLSearchParams(request.query));
  }

  async #cluster(): Promise<HttpResponse> {
    const { member, clock, reports, watch, isReadOnly } = this.#parts;
    const others = member.membership.members.filter(({ id }) => id !== member.memberId);
    await reports.refresh(others);
    watch.look();
    const answer = clusterAnswer({ member, reports, watch, now: clock.wallMs(), isReadOnly });
    return jsonAnswer({ ...answer, warnings: this.#parts.warnings() } satisfies ClusterAnswer);
  }

  async #history(query: URLSearchParams): Promise<HttpResponse> {
    const { member, history, peers } = this.#parts;
    const since = query.get("since");
    if (since !== null && !/^\d{1,15}$/.test(since)) return invalid("since must be a whole number of milliseconds");
    const sinceMs = since === null ? undefined : Number(since);
    const wanted = query.get("member") ?? formatId(member.memberId);
    const other = member.membership.member(parseId(wanted) ?? 0n);
    if (other === undefined) return errorAnswer(404, `member ${wanted} not found`, grpcCodes.notFound);
    if (other.id === member.memberId) return jsonAnswer(history.since(sinceMs));
    for (const url of other.peerUrls) {
      try {
        const { status, body } = await peers.ask(url, { method: "GET", path: historyPath(sinceMs), body: noBytes });
        if (status === 200) return jsonAnswer(body);
        return errorAnswer(
          501,
          `${other.name} runs another etcd implementation, which has no metrics history`,
          grpcCodes.unimplemented,
        );
      } catch {
        // It may answer at its next address.
      }
    }
    return errorAnswer(503, `${other.name || wanted} is unreachable`, grpcCodes.unavailable);
  }

  async #slow(request: HttpRequest): Promise<HttpResponse> {
    const entries = this.#parts.slow.entries.slice(0, slowMax);
    const answers = entries.map(async ({ kind, keys, ms, endedMs, ...sizes }): Promise<SlowRequest> => {
      const isShown = keys !== undefined && (await this.#mayRead(request, keys));
      const [key, rangeEnd] = isShown ? [keys.key, keys.rangeEnd].map(bytesToBase64) : [];
      return { kind, key: key ?? null, rangeEnd: rangeEnd || null, ms, at: endedMs, ...sizes };
    });
    return jsonAnswer(await Promise.all(answers));
  }

  async #children(request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    const [prefix, after] = ["prefix", "after"].map((name) => bytesFromBase64(query.get(name) ?? ""));
    const [limit, offset] = [Number(query.get("limit") ?? 200), Number(query.get("offset") ?? 0)];
    if (prefix === undefined || after === undefined) return invalid("prefix and after must be base64");
    if (!(Number.isInteger(limit) && limit > 0 && limit <= childrenMax))
      return invalid(`limit must be a number from 1 to ${childrenMax}`);
    if (!(Number.isSafeInteger(offset) && offset >= 0)) return invalid("offset must be a non-negative integer");
    const refusal = await this.#parts.guard.refusalToRead(request, allFrom(prefix));
    if (refusal !== undefined) return refusal;
    const separator = new TextEncoder().encode(query.get("separator") ?? "/");
    const wanted = { prefix, separator, after: query.has("after") ? after : undefined, offset, limit };
    const children = childrenOf(this.#parts.member.store, wanted);
    return jsonAnswer(children.map(({ name, ...rest }): ChildAnswer => ({ name: bytesToBase64(name), ...rest })));
  }

  async #changes(request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
    const prefix = bytesFromBase64(query.get("prefix") ?? "");
    const fromRevision = Number(query.get("from") ?? 0);
    if (prefix === undefined) return invalid("prefix must be base64");
    if (!(Number.isSafeInteger(fromRevision) && fromRevision >= 0)) return invalid("from must be a revision");
    const keys = allFrom(prefix);
    const refusal = await this.#parts.guard.refusalToRead(request, keys);
    if (refusal !== undefined) return refusal;
    return jsonLines(this.#parts.changes.follow({ ...keys, fromRevision, signal: request.signal }));
  }

  async #watchers(request: HttpRequest): Promise<HttpResponse> {
    const ranges: { readonly key: Uint8Array; readonly end: string | undefined; readonly count: number }[] = [];
    for (const { start, end, count } of this.#parts.member.watchHub.watched()) {
      ranges.push({ key: keyBytes(start), end: end === start ? undefined : (end ?? "\0"), count });
      if (ranges.length === rangesMax) break;
    }
    ranges.sort((left, right) => right.count - left.count);
    const answers: WatchedAnswer[] = [];
    for (const { key, end, count } of ranges.slice(0, watchedMax)) {
      const rangeEnd = end === undefined ? noBytes : keyBytes(end);
      if (!(await this.#mayRead(request, { key, rangeEnd }))) continue;
      answers.push({ key: bytesToBase64(key), rangeEnd: end === undefined ? null : bytesToBase64(rangeEnd), count });
    }
    return jsonAnswer(answers);
  }

  async #locks(request: HttpRequest): Promise<HttpResponse> {
    const answers: LockAnswer[] = [];
    for (const lock of locksOf(this.#parts.member).slice(0, locksMax))
      if (await this.#mayRead(request, { key: lock.name, rangeEnd: noBytes })) answers.push(lockAnswer(lock));
    return jsonAnswer(answers);
  }

  async #mayRead(request: HttpRequest, keys: KeyRange): Promise<boolean> {
    return (await this.#parts.guard.refusalToRead(request, keys)) === undefined;
  }
}

/** Names everything that begins with a prefix as requests of v3 do. */
function allFrom(prefix: Uint8Array): KeyRange {
  return { key: prefix.length === 0 ? Uint8Array.of(0) : prefix, rangeEnd: endOfPrefix(prefix) ?? Uint8Array.of(0) };
}

function invalid(message: string): HttpResponse {
  return errorAnswer(400, message, grpcCodes.invalidArgument);
}

function lockAnswer({ name, queue }: Lock): LockAnswer {
  const shown = ({ key, lease, createRevision }: QueuedKey) => ({
    key: bytesToBase64(key),
    lease: formatId(BigInt.asUintN(64, lease)),
    createRevision,
  });
  const [holder, ...waiting] = queue.map(shown);
  return { name: bytesToBase64(name), holder: holder!, waiting };
}
