/**
 * Serves watches as the releases before 2.0 did. 0.4 sends the response headers immediately; earlier releases send them
 * with the first event.
 */
import { encodeText } from "@etcd-ts/proto";
import type { ClientSignal, HttpResponse } from "../../ports/index.ts";
import type { V2Event, V2Watcher, WatchRules } from "../../state/v2/index.ts";
import { atMostSafe, closeOnAbort, encodesOnce, eventStream, parseUnsigned } from "../http/index.ts";
import type { KeysCall, LegacyParts } from "./legacy-dialect.ts";
import { legacyEvent } from "./legacy-events.ts";
import { keysHeaders, parameterError, treeError } from "./legacy-responses.ts";

/**
 * Resolves with the response to a watch on a key. The watch continues after an event if the client requests a stream.
 */
export async function watchKeys(call: KeysCall): Promise<HttpResponse> {
  const { values, traits, member, path, request } = call;
  const waitIndex = values.get("waitIndex") ?? "";
  const since = waitIndex === "" ? 0n : parseUnsigned(waitIndex);
  if (since === undefined) return parameterError(203, "Watch From Index", call);
  const recursive = values.get("recursive") === "true";
  const stream = traits.knowsDirectories && values.get("stream") === "true";
  const sinceIndex = Number(atMostSafe(since));
  const watcher = member.watch({ path, recursive, stream, sinceIndex, rules: watchRulesOf(call) });
  if ("code" in watcher) return treeError(watcher, call);
  const format = (event: V2Event): string => (request.method === "HEAD" ? "" : legacyEvent(event, call));
  const { signal } = request;
  if (!traits.watchSendsHeaders || request.method === "HEAD")
    return respondWithFirst(watcher, { format, stream, signal, call });
  const body = eventStream(watcher, { encode: encodesOnce(format), stream, signal });
  return { status: 200, headers: keysHeaders(call, watcher.startIndex), body };
}

interface FirstOptions {
  readonly format: (event: V2Event) => string;
  readonly stream: boolean;
  readonly signal: ClientSignal;
  readonly call: KeysCall;
}

async function respondWithFirst(watcher: V2Watcher, options: FirstOptions): Promise<HttpResponse> {
  const { call, format, stream, signal } = options;
  const close = closeOnAbort(watcher, signal);
  const event = await watcher.next();
  if (call.request.method === "HEAD") {
    close();
    return { status: 200, headers: {}, body: "" };
  }
  const headers = keysHeaders(call, call.traits.flatEvents ? call.member.index() : watcher.startIndex);
  if (stream && event !== undefined)
    return { status: 200, headers, body: continued(event, { watcher, close, format }) };
  close();
  return { status: 200, headers, body: event === undefined ? "" : format(event) };
}

async function* continued(
  first: V2Event,
  { watcher, close, format }: { watcher: V2Watcher; close: () => void; format: (event: V2Event) => string },
): AsyncGenerator<Uint8Array> {
  try {
    yield encodeText(format(first));
    for (let event = await watcher.next(); event !== undefined; event = await watcher.next())
      yield encodeText(format(event));
  } finally {
    close();
  }
}

/**
 * Returns the release whose rules decide which events a watch matches. With authentication enabled, 0.4's rules replace
 * 0.2's, because 0.2 matches a path as a string prefix, which would reveal keys that the client may not read.
 */
export function watchRulesOf({ guard, traits }: LegacyParts): WatchRules {
  return guard.isEnabled && traits.watchRules === "0.2" ? "0.4" : traits.watchRules;
}
