/**
 * Builds the responses of releases before 2.0: the headers of events, text responses, errors with an `errorCode`, and
 * redirects to the leader.
 */

import { type V2Error, type V2ErrorCode, v2Errors } from "@etcd-ts/proto";
import type { HttpAnswer, HttpRequest, HttpResponse } from "../../ports/index.ts";
import { namespaces, parentPath, type V2Failure } from "../../state/v2/index.ts";
import { escapeHtml, failureBody, isGetOrHead, type RedirectForm } from "../http/index.ts";
import { guessedType, type LegacyParts } from "./legacy-dialect.ts";

/** Returns a text response with the content type that Go would detect. */
export function textResponse(body: string): HttpResponse {
  return { status: 200, headers: body === "" ? {} : { "Content-Type": guessedType }, body };
}

/** Returns the headers of a keys API response: the content type, the v2 index, and the Raft index and term. */
export function keysHeaders(parts: LegacyParts, index: number): Record<string, string> {
  const { member, traits } = parts;
  return {
    "Content-Type": traits.eventType ?? guessedType,
    ...clusterIdHeader(parts),
    "X-Etcd-Index": String(index),
    "X-Raft-Index": String(member.raftIndex()),
    "X-Raft-Term": String(member.raftTerm()),
  };
}

function clusterIdHeader({ member, traits }: LegacyParts): Record<string, string> {
  return traits.sendsClusterId ? { "X-Etcd-Cluster-Id": member.clusterId.toString(16) } : {};
}

/** Returns the error for an invalid parameter, with the current index. */
export function parameterError(code: V2ErrorCode, cause: string, parts: LegacyParts): HttpResponse {
  return numberedError({ code, cause, index: parts.member.index() }, parts);
}

/** Returns the error response for a failed operation on the v2 tree, worded as in the emulated release. */
export function treeError(failure: V2Failure, parts: LegacyParts): HttpResponse {
  const { cause } = failure;
  const prefix = namespaces.keys;
  const shown = cause.startsWith(`${prefix}/`) ? cause.slice(prefix.length) : cause === prefix ? "/" : cause;
  return numberedError(inWordsOf({ ...failure, cause: shown }, parts), parts);
}

/**
 * Returns the error response for a failed write. For error 104 (not a directory), 0.2 names the parent of the
 * conflicting file.
 */
export function writeError(failure: V2Failure, parts: LegacyParts & { makesNode: boolean }): HttpResponse {
  const blamesParent = failure.code === 104 && parts.makesNode && parts.traits.firstTexts;
  return treeError(blamesParent ? { ...failure, cause: parentPath(failure.cause) } : failure, parts);
}

/** Returns the "Insufficient credentials" error response, in the format of the emulated release. */
export function accessError(parts: LegacyParts): HttpResponse {
  return numberedError({ code: 110, cause: "Insufficient credentials", index: 0 }, parts);
}

/** Functions that serve calls, by HTTP method. */
export type Handlers<Call> = ReadonlyMap<string, (call: Call) => HttpAnswer>;

/**
 * Returns the handler for the request's HTTP method. HEAD uses the GET handler if the emulated release supports HEAD.
 */
export function handlerFor<Call extends LegacyParts & { readonly request: HttpRequest }>(
  { request: { method }, traits }: Call,
  handlers: Handlers<Call>,
): ((call: Call) => HttpAnswer) | undefined {
  return handlers.get(method === "HEAD" && traits.servesHead ? "GET" : method);
}

function inWordsOf(failure: V2Failure, { traits }: LegacyParts): V2Failure {
  if (failure.mismatch !== undefined && traits.reportsWholeComparison) {
    const { wantedValue, value, wantedIndex, wantedIndexText, index } = failure.mismatch;
    const wanted = wantedIndexText ?? wantedIndex;
    return { ...failure, cause: `[${wantedValue} != ${value}] [${wanted} != ${index}]` };
  }
  // 0.2 had no special error for the root, and reported "not a file" instead.
  if (failure.code === 107 && traits.firstTexts) return { ...failure, code: 102 };
  return failure;
}

function numberedError(failure: V2Failure, parts: LegacyParts): HttpResponse {
  const { traits } = parts;
  const known: V2Error = v2Errors[failure.code];
  const message = (traits.firstTexts ? known.message02 : undefined) ?? known.message;
  const headers = {
    "Content-Type": traits.errorType,
    "X-Content-Type-Options": "nosniff",
    ...clusterIdHeader(parts),
    "X-Etcd-Index": String(failure.index),
  };
  const isOfRaft = failure.code >= 300 && failure.code < 400;
  const status = isOfRaft ? 500 : traits.firstTexts ? 400 : known.http;
  return { status, headers, body: failureBody(failure, message) };
}

/**
 * Returns a redirect to the leader, an error response if the leader's URL is unknown, or undefined if this member is
 * the leader.
 */
export function redirectToLeader(request: HttpRequest, parts: LegacyParts): HttpResponse | undefined {
  const { member } = parts;
  const leaderId = member.leaderId();
  if (leaderId === member.id) return undefined;
  const leader = member.members().find(({ id }) => id === leaderId);
  const url = leader?.clientUrls[0];
  return url === undefined ? parameterError(300, "", parts) : redirectTo(url, request);
}

/** Returns a redirect to the same path at another machine's client URL. */
export function redirectTo(url: string, request: HttpRequest): HttpResponse {
  const location = `${url.replace(/\/$/, "")}${request.path}${request.query === "" ? "" : `?${request.query}`}`;
  if (!isGetOrHead(request)) return { status: 307, headers: { Location: location }, body: "" };
  const page = `<a href="${escapeHtml(location)}">Temporary Redirect</a>.\n\n`;
  return { status: 307, headers: { "Content-Type": "text/html; charset=utf-8", Location: location }, body: page };
}

/** Returns a 301 redirect as the 0.x router sent it, without a body or a content type. */
export const bareRedirect: RedirectForm = (location) => ({ status: 301, headers: { Location: location }, body: "" });
