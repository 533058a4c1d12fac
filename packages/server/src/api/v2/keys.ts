/**
 * Serves `/v2/keys` as etcd 2.0 and later do. A read is served from this member's tree or, with `quorum=true`, through
 * the log. A watch sends its headers immediately, and its events as they occur.
 */
import { etcdError, type Request } from "@etcd-ts/proto";
import type { Overload } from "../../features/limits/index.ts";
import type { ClientSignal, HttpAnswer, HttpRequest, HttpResponse } from "../../ports/index.ts";
import {
  formatEvent,
  isCreated,
  largeViewBytes,
  listingPieces,
  type NodeForm,
  namespaces,
  type V2Event,
  type V2Failure,
  type V2Result,
  v2Actions,
  v2Methods,
  type WatchRules,
} from "../../state/v2/index.ts";
import {
  encodesOnce,
  eventStream,
  failureResponse,
  httpWaitOf,
  isGetOrHead,
  parseForm,
  refuseMethod,
} from "../http/index.ts";
import type { V2AuthGuard } from "./auth-guard.ts";
import { isProblem, type KeysRequest, parseKeysRequest } from "./keys-request.ts";
import { asFailure } from "./propose.ts";
import type { EndRequest, RequestMeter } from "./request-meter.ts";
import type { V2Member } from "./v2-member.ts";
import { waitFor } from "./wait-for.ts";

/** Differences in `/v2/keys` between the releases from 2.0 on. */
export interface KeysDialect {
  /** Whether `noValueOnSuccess` is supported, which it was not in 2.3. */
  readonly knowsNoValue: boolean;
  /** Whether the event of an expired directory marks it as a directory. */
  readonly marksExpiredDirectories: boolean;
  readonly watchRules: WatchRules;
}

/** The dependencies of the `/v2/keys` handler: the member, its auth guard, and the release to emulate. */
export interface KeysParts {
  readonly member: V2Member;
  readonly dialect: KeysDialect;
  readonly guard: V2AuthGuard;
  /** Counts the requests, if metrics are enabled. */
  readonly meter?: RequestMeter | undefined;
}

const methods = ["HEAD", "GET", "PUT", "POST", "DELETE"];
/** The format of nodes in responses to clients: keys are reported without their `/1` namespace prefix. */
export const clientForm: NodeForm = { keyStart: namespaces.keys.length, rootKey: "", emptyValues: true };

/**
 * Returns the handler of the v2 keys API. Its `path` parameter is the decoded path after `/v2/keys`. A request that
 * needs no proposal is served synchronously, unless it is a large listing or v2 authentication is enabled.
 */
export function createKeys(parts: KeysParts): (request: HttpRequest, path: string) => HttpAnswer {
  const { member, dialect, guard, meter } = parts;
  const encode = encodesOnce((event) => `${formatEvent(inDialect(event, dialect), clientForm)}\n`);
  return (request, path) => {
    const { method } = request;
    const refusal = refuseMethod(method, methods);
    if (refusal !== undefined) return refusal;

    const form = parseForm(request);
    const parsed = parseKeysRequest({ method, path, form, nowMs: member.nowMs(), knowsNoValue: dialect.knowsNoValue });
    if (isProblem(parsed)) return refuse(parsed, parts);

    const call = { member, dialect, guard, meter, parsed, encode };
    const outcomes = { serve: () => serve(request, call), refuse: () => refuse(noAccess, parts) };
    return guard.protect(request, { path, recursive: parsed.request.recursive }, outcomes);
  };
}

interface KeysCall extends KeysParts {
  /** Encodes an event for a watcher. Each event is encoded only once, however many watchers receive it. */
  readonly encode: (event: V2Event) => Uint8Array;
  readonly parsed: KeysRequest;
}

function serve(http: HttpRequest, call: KeysCall): HttpAnswer {
  const { member, parsed } = call;
  const { request } = parsed;
  // A quorum read does not wait for an event, regardless of its other options.
  if (request.wait && !request.quorum) return watch(request, { ...call, signal: http.signal });

  const asked = { call, http, ended: call.meter?.begin(request) };
  const isRead = isGetOrHead(request);
  if (isRead && !(request.quorum && request.method === "GET")) {
    const { path, recursive, sorted } = request;
    const { listings } = member;
    if (listings?.isLarge(request) !== true)
      return respondWithResult(member.read({ path, recursive, sorted, nowMs: member.nowMs() }), asked);

    return readInTurn(listings, http, () =>
      member.read({ path, recursive, sorted: false, nowMs: member.nowMs() }),
    ).then(
      (one) => respondWithResult(one, { ...asked, sorts: sorted }),
      (error: unknown) => respondWithResult(asFailure(error), asked),
    );
  }

  const isAwaited = httpWaitOf(http);
  // `asFailure` converts a rejection here and not in `propose`, which saves one promise on every write.
  return member.propose(isRead ? { ...request, method: v2Methods.quorumGet } : request, isAwaited).then(
    (one) => respondWithResult(one, asked),
    (error: unknown) => respondWithResult(asFailure(error), asked),
  );
}

function respondWithResult(
  { event, failure }: V2Result,
  { call, http, ended, sorts }: { call: KeysCall; http: HttpRequest; ended: EndRequest | undefined; sorts?: boolean },
): HttpResponse {
  const { member, dialect, parsed } = call;
  if (event === undefined) {
    const { prevIndex } = parsed.request;
    const { cause, ...rest } = failure ?? nothing;
    // An index too large for the log to store exactly is echoed as it was sent.
    const isInexact = rest.mismatch !== undefined && prevIndex >= Number.MAX_SAFE_INTEGER;
    const exact = isInexact ? cause.replace(`[${prevIndex} != `, `[${BigInt(parsed.prevIndexText)} != `) : cause;
    const refusal = refuse({ ...rest, cause: exact }, call);
    ended?.(refusal.status);
    return refusal;
  }

  const { node, prevNode } = event;
  const estimatedBytes = event.action === v2Actions.get ? largeViewBytes(node) : undefined;
  if (member.listings !== undefined && (sorts === true || estimatedBytes !== undefined)) {
    ended?.(200);
    const body = listingBody(member.listings, event, { http, form: clientForm, sorted: sorts === true });
    return { status: 200, headers: responseHeaders(member, event.storeIndex), body, estimatedBytes };
  }

  const isBrief = parsed.noValueOnSuccess && writeActions.has(event.action);
  const shown = isBrief ? `{"action":"${event.action}"}` : formatEvent(inDialect(event, dialect), clientForm);
  const status = isCreated(event) ? 201 : 200;
  const isAscii =
    node.isPlain === true &&
    node.nodes === undefined &&
    (prevNode === undefined || (prevNode.isPlain === true && prevNode.nodes === undefined));
  ended?.(status);
  return { status, headers: responseHeaders(member, event.storeIndex), body: `${shown}\n`, isAscii };
}

const noAccess: V2Failure = { code: 110, cause: "Insufficient credentials", index: 0 };
const nothing: V2Failure = { code: 300, cause: "received response with no Event/Watcher", index: 0 };

function watch(request: Request, parts: KeysCall & { signal: ClientSignal }): HttpResponse {
  const { member, dialect, encode, signal } = parts;
  const { path, recursive, stream, since } = request;
  const watcher = member.watch({ path, recursive, stream, sinceIndex: since, rules: dialect.watchRules });
  if ("code" in watcher) return refuse(watcher, parts);

  return {
    status: 200,
    headers: responseHeaders(member, watcher.startIndex),
    body: eventStream(watcher, { encode, stream, signal }),
  };
}

const writeActions: ReadonlySet<string> = new Set([
  v2Actions.set,
  v2Actions.create,
  v2Actions.update,
  v2Actions.compareAndSwap,
]);

function inDialect(event: V2Event, { marksExpiredDirectories }: KeysDialect): V2Event {
  if (event.action !== v2Actions.expire || marksExpiredDirectories || !event.node.dir) return event;
  return { ...event, node: { ...event.node, dir: false } };
}

function responseHeaders(member: V2Member, index: number): Record<string, string> {
  return {
    "Content-Type": "application/json",
    "X-Etcd-Cluster-Id": member.clusterId.toString(16),
    "X-Etcd-Index": String(index),
    "X-Raft-Index": String(member.raftIndex()),
    "X-Raft-Term": String(member.raftTerm()),
  };
}

function refuse(failure: V2Failure, { member }: KeysParts): HttpResponse {
  const prefix = namespaces.keys;
  const cause = failure.cause.startsWith(prefix) ? failure.cause.slice(prefix.length) : failure.cause;
  return failureResponse({ ...failure, cause }, { "X-Etcd-Cluster-Id": member.clusterId.toString(16) });
}

/**
 * Queues `read` in the connection's scheduler queue. Rejects with an `EtcdError` if memory stays low or the client has
 * disconnected.
 */
async function readInTurn(overload: Overload, http: HttpRequest, read: () => V2Result): Promise<V2Result> {
  const { scheduler, memory } = overload;
  const delay = memory.delayOf("read", "large");
  if (delay !== undefined && (await waitFor(delay, http)) !== undefined) throw etcdError("memoryLimit");

  return new Promise((resolve, reject) => {
    scheduler.queueSlice(http.remoteAddress, () => {
      try {
        if ((http.connectionSignal ?? http.signal).aborted) throw etcdError("canceled");
        // Another listing may have used the available memory in the meantime.
        resolve(memory.hasRoomFor("large") ? read() : readInTurn(overload, http, read));
      } catch (error) {
        reject(error);
      }
    });
  });
}

/**
 * Returns the response body for a large listing. The nodes are copied in one step, which gives the listing a single
 * point in time and shares keys and values with the tree. Sorting and JSON encoding, most of the work, are done in time
 * slices as the client reads.
 */
function listingBody(
  { scheduler }: Overload,
  event: V2Event,
  options: { readonly http: HttpRequest; readonly form: NodeForm; readonly sorted: boolean },
): AsyncIterable<Uint8Array> {
  return scheduler.sliced(options.http.remoteAddress, listingPieces(event, options));
}
