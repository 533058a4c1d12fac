/**
 * The format of scenarios for the v1 and v2 HTTP APIs. A scenario holds only requests; each release has its own
 * responses.
 */
import type { Json } from "../json.ts";

/** The recorded releases, as values of `--compat`. */
export const dialects = ["0.2", "0.3", "0.4", "2.3", "3.4"] as const;

/** One of the recorded releases of etcd. */
export type Dialect = (typeof dialects)[number];

/** Limits a scenario or step to some dialects, or excludes some. A string is a comma-separated list. */
interface Restriction {
  readonly in?: string | readonly string[];
  readonly not?: string | readonly string[];
}

/** A request (`do`), the response to a background request (`await`), or a pause in milliseconds (`sleep`). */
export interface HttpStep extends Restriction {
  /** The method and path, such as `PUT /v2/keys/a`. */
  readonly do?: string;
  readonly await?: string;
  readonly sleep?: number;
  /** A note for people who read the scenario. */
  readonly n?: string;

  /** The request body. `form` is sent as a URL-encoded form, `json` as JSON, and `raw` without a content type. */
  readonly form?: string | undefined;
  readonly json?: Json;
  readonly raw?: string;
  /** Additional request headers. A value of `null` removes a default header. */
  readonly headers?: Readonly<Record<string, string | null>>;
  /** Credentials for basic authentication, as `user:password`. */
  readonly auth?: string;
  readonly on?: "peer";
  readonly timeout?: number;
  /** Number of times to send the request. Only the last response is compared. */
  readonly repeat?: number;
  /** Name under which the response is saved for the templates of later steps. */
  readonly save?: string | undefined;

  /**
   * If set, the request runs in the background under this name, for a later `await` step. This step waits up to
   * `settle` ms for the response headers, then `after` ms more.
   */
  readonly bg?: string;
  readonly settle?: number;
  readonly after?: number;
  /**
   * Timeout of an `await` step. The wait ends earlier if the response ends or has `events` JSON documents. The step
   * then disconnects, unless `keepOpen` is set.
   */
  readonly ms?: number;
  readonly events?: number;
  readonly keepOpen?: boolean;

  /** Whether to send the request without comparing its response. */
  readonly quiet?: boolean;
  /** Whether to compare only the status and headers. */
  readonly skipBody?: boolean;
  /** Whether to compare only the JSON types of values, except in the fields that `keep` names. */
  readonly shape?: boolean;
  readonly keep?: readonly string[];
  /** Name of a saved response whose numbers are subtracted from those in this step's response before comparing. */
  readonly delta?: string;
  /**
   * Whether the order of lists of objects is compared. By default it is compared only if the request has `sorted=true`.
   */
  readonly ordered?: boolean;
}

/** A sequence of steps that starts with a v2 store that has no keys, except possibly hidden ones. */
export interface HttpScenario extends Restriction {
  readonly name: string;
  readonly desc?: string;
  /** Position in the replay order: scenarios with lower numbers run first. Default: 50. */
  readonly order?: number;
  /**
   * Name of a scenario of lower `order` whose leftover state this scenario depends on. The named scenario is always
   * played first.
   */
  readonly follows?: string;
  /** Whether the scenario needs a server of its own, started with the flags in `args`. */
  readonly isolated?: boolean;
  readonly args?: Readonly<Partial<Record<Dialect, string>>>;
  /**
   * Whether v2 indexes are recorded as absolute values on a new server, instead of as offsets from the index at the
   * start of the scenario.
   */
  readonly absolute?: boolean;
  /** Hidden v2 keys to delete after the scenario. */
  readonly cleanup?: readonly string[];
  /** The random seed from which the steps were generated, if they were. */
  readonly seed?: number;
  readonly steps: readonly HttpStep[];
}

/** A running server that scenarios are played on. */
export interface Target {
  readonly dialect: Dialect;
  readonly name: string;
  /** The URL that clients connect to. */
  readonly url: string;
  /** The URL that peers connect to. */
  readonly peer: string;
}

/** Returns whether a scenario or step is played in a dialect. */
export function appliesTo(restriction: Restriction, dialect: Dialect): boolean {
  return (restriction.in?.includes(dialect) ?? true) && !restriction.not?.includes(dialect);
}
