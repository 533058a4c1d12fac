/**
 * Lists the releases before 2.0 and how their HTTP APIs differ, with one line per difference. Differences in the rules
 * of the v2 tree are not covered here.
 */
import type { HttpRequest } from "../../ports/index.ts";
import type { WatchRules } from "../../state/v2/index.ts";
import type { V2AuthGuard, V2Member } from "../v2/index.ts";

/** An etcd release before 2.0 whose API can be emulated. */
export type LegacyDialect = "0.2" | "0.3" | "0.4";

/** The behaviours in which the etcd 0.x releases differ from each other. */
export interface LegacyTraits {
  /** The text of the page `/version`. */
  readonly version: string;
  /** Whether HEAD is supported. It is served like GET, but without a body and mostly without headers. */
  readonly servesHead: boolean;
  /**
   * The content type of event responses; `errorType` is that of error responses. Early releases did not set it, so Go
   * detected it from the body.
   */
  readonly eventType: string | undefined;
  readonly errorType: string;
  /** Whether errors have the messages and HTTP statuses that etcd used before the final 0.2 release. */
  readonly firstTexts: boolean;
  /** Whether events have the node's fields at the top level, instead of in a nested `node` object. */
  readonly flatEvents: boolean;
  /** Whether booleans are case-insensitive. If so, a parameter that spells one is converted to lower case. */
  readonly foldsBooleans: boolean;
  /** Whether that conversion also applies to `value` and `prevValue`. */
  readonly foldsValues: boolean;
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
  /** Whether responses of the keys API have the header `X-Etcd-Cluster-Id`. */
  readonly sendsClusterId: boolean;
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
  foldsValues: false,
  knowsDirectories: false,
  knowsQuorum: false,
  watchSendsHeaders: false,
  reportsWholeComparison: true,
  showsEmptyValues: false,
  marksUpdatedDirectories: false,
  watchRules: "0.2",
  servesPeers: false,
  sendsClusterId: false,
};

const third: LegacyTraits = {
  ...first,
  version: "etcd v0.3.0",
  eventType: json,
  firstTexts: false,
  flatEvents: false,
  foldsBooleans: true,
  foldsValues: true,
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

/** Map from each 0.x release to its `LegacyTraits`. */
export const legacyTraits: Readonly<Record<LegacyDialect, LegacyTraits>> = {
  "0.2": first,
  "0.3": third,
  "0.4": fourth,
};

/**
 * The traits that differ on a port that also serves v2 clients. These expect a value to be stored as it was sent, a
 * watch from a past index to report the removal of a parent directory, and the cluster ID.
 */
export const traitsWithV2: Partial<LegacyTraits> = {
  foldsValues: false,
  watchRules: "3.4",
  sendsClusterId: true,
};

/** The context of the 0.x handlers: the member, its auth guard, and the release to emulate. */
export interface LegacyParts {
  readonly member: V2Member;
  /**
   * Authorizes requests against the v2 users and roles. Releases before 2.0 had no users, but v2's access rules apply
   * on every listener.
   */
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
