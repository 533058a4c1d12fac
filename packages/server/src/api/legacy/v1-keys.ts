/** Serves `/v1/keys` and `/v1/watch`, etcd's first API. It reads and writes the same tree as the v2 API. */
import { Request } from "@etcd-ts/proto";
import type { HttpAnswer, HttpRequest, HttpResponse } from "../../ports/index.ts";
import { namespaces, nanosOf, type V2Event } from "../../state/v2/index.ts";
import { atMostSafe, closeOnAbort, httpWaitOf, parseForm, parseUnsigned } from "../http/index.ts";
import { propose } from "../v2/index.ts";
import type { KeysCall, LegacyParts } from "./legacy-dialect.ts";
import { v1Event } from "./legacy-events.ts";
import { expirationOf, inTheirWay } from "./legacy-keys.ts";
import {
  accessError,
  type Handlers,
  handlerFor,
  parameterError,
  redirectToLeader,
  textResponse,
  treeError,
  writeError,
} from "./legacy-responses.ts";
import { watchRulesOf } from "./legacy-watch.ts";

/** Serves `/v1/keys`; `key` is the rest of the path after that prefix, percent-decoded. */
export function serveV1Keys(request: HttpRequest, parts: LegacyParts & { key: string }): HttpAnswer | undefined {
  const call = callOf(request, parts);
  const serve = handlerFor(call, handlers);
  return serve === undefined ? undefined : guarded(call, { key: parts.key, serve: () => serve(call) });
}

const handlers: Handlers<KeysCall> = new Map([
  ["GET", read],
  ["PUT", set],
  ["POST", set],
  ["DELETE", (call) => dispatch(Request.create({ method: "DELETE", path: call.path }), { ...call, makesNode: false })],
]);

function guarded(
  call: KeysCall,
  { key, serve, ...effect }: { key: string; writes?: boolean; serve: () => HttpAnswer },
): HttpAnswer {
  const access = { path: key, recursive: false, ...effect };
  return call.guard.protect(call.request, access, { serve, refuse: () => accessError(call) });
}

/** Serves `/v1/watch`: responds with the next change or, for a POST, with the first change from a given index on. */
export function serveV1Watch(request: HttpRequest, parts: LegacyParts & { key: string }): HttpAnswer {
  const call = callOf(request, parts);
  // A watch is authorized as a read, even when it is sent as a POST.
  return guarded(call, { key: parts.key, writes: false, serve: () => watch(call) });
}

async function watch(call: KeysCall): Promise<HttpResponse> {
  const { request } = call;
  const { member, path, values } = call;
  const since = request.method === "POST" ? parseUnsigned(values.get("index") ?? "") : 0n;
  if (since === undefined) return parameterError(203, "Watch From Index", call);

  const sinceIndex = Number(atMostSafe(since));
  const watcher = member.watch({ path, recursive: false, stream: false, sinceIndex, rules: watchRulesOf(call) });
  if ("code" in watcher) return treeError({ code: 500, cause: path, index: member.index() }, call);

  const close = closeOnAbort(watcher, request.signal);
  const event = await watcher.next();
  close();
  return event === undefined ? textResponse("") : found(event, call);
}

function callOf(request: HttpRequest, { key, ...parts }: LegacyParts & { key: string }): KeysCall {
  return { ...parts, request, path: `${namespaces.keys}${key}`, values: parseForm(request).values };
}

function read(call: KeysCall): HttpResponse {
  const { member, path, request } = call;
  const { event, failure } = member.read({ path, recursive: false, sorted: false, nowMs: member.nowMs() });
  if (failure !== undefined) return treeError(failure, call);
  if (request.method === "HEAD" || event === undefined) return textResponse("");
  return found(event, call);
}

/**
 * Returns the v1 response for a read or a watch. It reports the tree's current index, except in 0.2, which reported the
 * node's index.
 */
function found(event: V2Event, { member, traits }: KeysCall): HttpResponse {
  return textResponse(v1Event(event, { traits, index: traits.flatEvents ? undefined : member.index() }));
}

function set(call: KeysCall): HttpAnswer {
  const { values, path } = call;
  const val = values.get("value") ?? "";
  if (val === "") return parameterError(200, "Set", call);

  const expiration = expirationOf(call);
  if (expiration === undefined) return parameterError(202, "Set", call);

  const write = { method: "PUT", path, val, expiration };
  const prevValue = values.get("prevValue");
  if (prevValue === undefined) return dispatch(Request.create(write), { ...call, makesNode: true });
  if (prevValue === "") return dispatch(Request.create({ ...write, prevExist: false }), { ...call, makesNode: true });
  return dispatch(inTheirWay({ ...write, prevValue }, call), { ...call, makesNode: false });
}

async function dispatch(request: Request, call: KeysCall & { makesNode: boolean }): Promise<HttpResponse> {
  const redirect = redirectToLeader(call.request, call);
  if (redirect !== undefined) return redirect;

  const { member, traits } = call;
  const isAwaited = httpWaitOf(call.request);
  const { event, failure } = await propose({ ...request, time: nanosOf(member.nowMs()) }, member, isAwaited);
  if (event !== undefined) return textResponse(v1Event(event, { traits, index: undefined }));

  const problem = failure ?? { code: 300 as const, cause: "Empty result from raft", index: member.index() };
  const isDirectory = problem.code === 102 || problem.code === 107;
  const keepsSilent = isDirectory && request.method === "DELETE" && traits.firstTexts;
  return writeError(keepsSilent ? { ...problem, code: 102, cause: "" } : problem, call);
}
