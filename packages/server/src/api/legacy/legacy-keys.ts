/** Serves `/v2/keys` as releases before 2.0 did. They validated few parameters, and only when the request used them. */
import { Request, type V2ErrorCode } from "@etcd-ts/proto";
import type { HttpAnswer, HttpRequest, HttpResponse } from "../../ports/index.ts";
import { isCreated, namespaces, nanosOf, type V2Failure, v2Methods } from "../../state/v2/index.ts";
import { atMostSafe, expirationAfter, httpWaitOf, isLossyPath, parseForm, parseUnsigned } from "../http/index.ts";
import { propose } from "../v2/index.ts";
import type { KeysCall, LegacyParts } from "./legacy-dialect.ts";
import { legacyEvent } from "./legacy-events.ts";
import {
  accessError,
  type Handlers,
  handlerFor,
  keysHeaders,
  parameterError,
  redirectToLeader,
  treeError,
  writeError,
} from "./legacy-responses.ts";
import { watchKeys } from "./legacy-watch.ts";
import { anyFormValues } from "./multipart-form.ts";

/** Serves the keys API; `key` is the decoded path after `/v2/keys`. Returns undefined for an unsupported method. */
export function serveKeys(request: HttpRequest, parts: LegacyParts & { key: string }): HttpAnswer | undefined {
  const { key, ...rest } = parts;
  const call = { ...rest, request, values: legacyValues(request, rest), path: `${namespaces.keys}${key}` };
  const serve = handlerFor(call, handlers);
  if (serve === undefined) return undefined;
  const recursive = call.values.get("recursive") === "true";
  const outcomes = { serve: () => serve(call), refuse: () => accessError(call) };
  return parts.guard.protect(request, { path: key, recursive }, outcomes);
}

const handlers: Handlers<KeysCall> = new Map([
  ["GET", read],
  ["PUT", put],
  ["POST", post],
  ["DELETE", remove],
]);

/** Returns a request's query and form parameters. Malformed ones are silently skipped. */
function legacyValues(request: HttpRequest, { traits }: LegacyParts): ReadonlyMap<string, string> {
  const values = traits.firstTexts && request.method === "POST" ? anyFormValues(request) : parseForm(request).values;
  if (!traits.foldsBooleans) return values;

  const folds = (name: string, value: string) =>
    /^(?:true|false)$/i.test(value) && (traits.foldsValues || (name !== "value" && name !== "prevValue"));
  return new Map([...values].map(([name, value]) => [name, folds(name, value) ? value.toLowerCase() : value]));
}

async function read(call: KeysCall): Promise<HttpResponse> {
  const { values, traits, member, request, path } = call;
  const recursive = values.get("recursive") === "true";
  const sorted = values.get("sorted") === "true";
  if (traits.knowsQuorum && values.get("quorum") === "true")
    return dispatch(Request.create({ method: v2Methods.quorumGet, path, recursive, sorted }), {
      ...call,
      makesNode: false,
    });

  if (values.get("consistent") === "true") {
    const redirect = redirectToLeader(request, call);
    if (redirect !== undefined) return redirect;
  }

  if (values.get("wait") === "true") return watchKeys(call);
  // The 0.x releases stored U+FFFD in place of invalid UTF-8, but a read looked up the original bytes, and so never
  // found the key.
  if (isLossyPath(request.path)) return treeError({ code: 100, cause: path, index: member.index() }, call);

  const { event, failure } = member.read({ path, recursive, sorted, nowMs: member.nowMs() });
  if (failure !== undefined) return treeError(failure, call);
  if (request.method === "HEAD" || event === undefined) return { status: 200, headers: {}, body: "" };
  return { status: 200, headers: keysHeaders(call, event.storeIndex), body: legacyEvent(event, call) };
}

function put(call: KeysCall): HttpAnswer {
  const { values, traits, path } = call;
  const expiration = expirationOf(call);
  if (expiration === undefined) return parameterError(202, "Update", call);

  const val = values.get("value") ?? "";
  const dir = traits.knowsDirectories ? values.get("dir") === "true" : val === "";
  const prevExist = values.get("prevExist");
  const compares = values.has("prevValue") || values.has("prevIndex");
  const write = { method: "PUT", path, val, expiration };
  if (prevExist === "false")
    return dispatch(Request.create({ ...write, dir, prevExist: false }), { ...call, makesNode: true });
  if (!compares && prevExist === undefined)
    return dispatch(Request.create({ ...write, dir }), { ...call, makesNode: true });

  if (!compares && prevExist === "true") {
    if (val === "" && expiration === 0n) return parameterError(204, "Update", call);
    return dispatch(inTheirWay({ ...write, prevExist: true }, call), { ...call, makesNode: false });
  }

  const condition = conditionOf(call, "CompareAndSwap");
  if ("status" in condition) return condition;

  const isEmpty = condition.prevIndex === 0 && condition.prevValue === "";
  const swap = { ...write, ...condition, method: isEmpty ? v2Methods.compareAndSwap : v2Methods.put };
  return dispatch(inTheirWay(swap, call), { ...call, makesNode: false });
}

function post(call: KeysCall): HttpAnswer {
  const { values, traits, path } = call;
  const expiration = expirationOf(call);
  if (expiration === undefined) return parameterError(202, "Create", call);
  const val = values.get("value") ?? "";
  const dir = traits.knowsDirectories ? values.get("dir") === "true" : val === "";
  return dispatch(inTheirWay({ method: "POST", path, val, dir, expiration }, call), { ...call, makesNode: true });
}

function remove(call: KeysCall): HttpAnswer {
  const { values, traits, path, dialect } = call;
  const recursive = values.get("recursive") === "true";
  const parts = { ...call, makesNode: false };
  if (!traits.knowsDirectories) return dispatch(Request.create({ method: "DELETE", path, recursive }), parts);

  const dir = values.get("dir") === "true";
  if (!values.has("prevValue") && !values.has("prevIndex"))
    return dispatch(Request.create({ method: "DELETE", path, dir, recursive }), parts);

  const condition = conditionOf(call, "CompareAndDelete");
  if ("status" in condition) return condition;
  return dispatch(Request.create({ method: "DELETE", path, ...condition, dialect }), parts);
}

/** Returns the precondition of a write, or an error if it is invalid. */
function conditionOf(
  call: KeysCall,
  cause: "CompareAndSwap" | "CompareAndDelete",
): { prevIndex: number; prevValue: string } | HttpResponse {
  const { values } = call;
  const text = values.get("prevIndex");
  const index = text === undefined ? 0n : parseUnsigned(text);
  if (index === undefined) return parameterError(203, cause, call);
  if (values.get("prevValue") === "") return parameterError(201 satisfies V2ErrorCode, cause, call);
  return { prevIndex: Number(atMostSafe(index)), prevValue: values.get("prevValue") ?? "" };
}

/**
 * Returns the expiry time in nanoseconds for the `ttl` parameter. Returns 0 if there is no TTL, and undefined if `ttl`
 * is not a valid number.
 */
export function expirationOf({ values, member }: Pick<KeysCall, "values" | "member">): bigint | undefined {
  const text = values.get("ttl") ?? "";
  if (text === "") return 0n;
  if (!/^[+-]?\d{1,19}$/.test(text)) return undefined;
  const ttl = BigInt(text.replace(/^\+/, ""));
  if (ttl > 9_223_372_036_854_775_807n) return undefined;
  return expirationAfter(ttl, member.nowMs());
}

/**
 * Returns the v2 request to propose. Its `dialect` field is set only if its effect on the tree depends on the release.
 */
export function inTheirWay(init: Partial<Request>, { dialect }: LegacyParts): Request {
  const leavesTtl = init.method !== v2Methods.post && init.expiration === 0n && dialect !== "0.4";
  const leavesValue = init.prevExist === true && init.val === "" && dialect === "0.2";
  const isParticular = init.method === v2Methods.post || leavesTtl || leavesValue;
  return Request.create(isParticular ? { ...init, dialect } : init);
}

/** Proposes a request and resolves with the HTTP response, or redirects the client if this member is not the leader. */
async function dispatch(request: Request, call: KeysCall & { makesNode: boolean }): Promise<HttpResponse> {
  const redirect = redirectToLeader(call.request, call);
  if (redirect !== undefined) return redirect;

  const { member, traits } = call;
  const isAwaited = httpWaitOf(call.request);

  const { event, failure } = await propose({ ...request, time: nanosOf(member.nowMs()) }, member, isAwaited);
  if (event !== undefined) {
    // 0.2 treated a missing old value as a missing node.
    const hadNoValue = event.action === "set" && (event.prevNode?.value ?? "") === "";
    const created = isCreated(event) || (traits.flatEvents && hadNoValue);
    const body = call.request.method === "HEAD" ? "" : legacyEvent(event, call);
    return { status: created ? 201 : 200, headers: keysHeaders(call, event.node.modifiedIndex), body };
  }

  const problem = failure ?? { code: 300 as const, cause: "Empty result from raft", index: member.index() };
  // 0.2 removes directories, including the root, only with `recursive`, and its error does not name the directory.
  const isKept = request.method === "DELETE" && (problem.code === 102 || problem.code === 107);
  if (isKept && !traits.knowsDirectories) return treeError({ ...problem, code: 102, cause: "" }, call);
  return writeError(asSent(problem, call), call);
}

/**
 * Returns the failure with the client's original `prevIndex` restored, if that index was too large for the log to store
 * exactly.
 */
function asSent(failure: V2Failure, { values }: KeysCall): V2Failure {
  const text = values.get("prevIndex");
  if (failure.mismatch === undefined || text === undefined || failure.mismatch.wantedIndex < Number.MAX_SAFE_INTEGER)
    return failure;
  const { mismatch } = failure;
  const cause = failure.cause.replace(`[${mismatch.wantedIndex} != `, `[${BigInt(text)} != `);
  return { ...failure, cause, mismatch: { ...mismatch, wantedIndexText: String(BigInt(text)) } };
}
