/** The releases before 2.0, and how they differ apart from the tree rules, with one line per trait. */
import type { HttpRequest } from "../../ports/index.ts";
import type { WatchRules } from "../../state/v2/index.ts";
import type { V2AuthGuard, V2Member } from "../v2/index.ts";

/** One of the releases before 2.0 that are served. */
export type LegacyDialect = "0.2" | "0.3" | "0.4";

/** The traits in which these releases differ. */
export interface LegacyTraits {
  /** The text of the page `/version`. */
  readonly version: string;
  /** Whether HEAD is supported. It is served like GET, but without a body and mostly without headers. */
  readonly servesHead: boolean;
  /** The content type of events; `errorType` is that of errors. Early releases did not set it, so Go detected it. */
  readonly eventType: string | undefined;
  readonly errorType: string;
  /** Whether errors have the messages and HTTP statuses that etcd used before the final 0.2 release. */
  readonly firstTexts: boolean;
  /** Whether events have the node's fields at the top level, instead of in a nested `node` object. */
  readonly flatEvents: boolean;
  /** Whether booleans are case-insensitive. If so, every parameter value that spells `true` or `false` is converted to lower case. */
  readonly foldsBooleans: boolean;
  /** Whether `dir=true`, compare-and-delete and `stream=true` are supported. */
  readonly knowsDirectories: boolean;
  /** Whether `quorum=true` is supported, which reads through the log. */
  readonly knowsQuorum: boolean;
  /** Whether a watch sends its response headers before its first event. */
  readonly watchSendsHeaders: boolean;
  /** Whether a failed comparison reports both value and index, even if only one was compared. */
  readonly reportsWholeComparison: boolean;
  /** Whether responses include the `value` field of a file whose value is empty. */
  readonly showsEmptyValues: boolean;
  /** Whether the event of an updated directory marks it as a directory. */
  readonly marksUpdatedDirectories: boolean;
  readonly watchRules: WatchRules;
  /** Whether `/v2/peers` and `/v1/peers` are served. */
  readonly servesPeers: boolean;
}

const text = "text/plain; charset=utf-8";
const json = "application/json";

const first: LegacyTraits = {
  version: "etcd v0.2.0-rc1",
  servesHead: false,
  eventType: undefined,
  errorType: text,
  firstTexts: true,
  flatEvents: true,
  foldsBooleans: false,
  knowsDirectories: false,
  knowsQuorum: false,
  watchSendsHeaders: false,
  reportsWholeComparison: true,
  showsEmptyValues: false,
  marksUpdatedDirectories: false,
  watchRules: "0.2",
  servesPeers: false,
};

const third: LegacyTraits = {
  ...first,
  version: "etcd v0.3.0",
  eventType: json,
  firstTexts: false,
  flatEvents: false,
  foldsBooleans: true,
  knowsDirectories: true,
  watchRules: "0.4",
  servesPeers: true,
};

const fourth: LegacyTraits = {
  ...third,
  version: "etcd 0.4.9",
  servesHead: true,
  errorType: json,
  knowsQuorum: true,
  watchSendsHeaders: true,
  reportsWholeComparison: false,
  showsEmptyValues: true,
  marksUpdatedDirectories: true,
};

/** The traits of every release. */
export const legacyTraits: Readonly<Record<LegacyDialect, LegacyTraits>> = {
  "0.2": first,
  "0.3": third,
  "0.4": fourth,
};

/** The member, its guard, and the release to emulate. */
export interface LegacyParts {
  readonly member: V2Member;
  /** Checks v2's users and roles. Releases before 2.0 had no users, but v2's access rules apply on every listener. */
  readonly guard: V2AuthGuard;
  readonly dialect: LegacyDialect;
  readonly traits: LegacyTraits;
}

/** A request to the keys API, with its parameters and its key's path, which includes the namespace. */
export interface KeysCall extends LegacyParts {
  readonly request: HttpRequest;
  readonly values: ReadonlyMap<string, string>;
  readonly path: string;
}

/** The content type that Go detects for text. */
export const guessedType = text;
