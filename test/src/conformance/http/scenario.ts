/** The format of scenarios for the v1 and v2 HTTP APIs. A scenario holds only requests; each release has its own responses. */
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
  /** A note for the reader. */
  readonly n?: string;

  /** The body: URL-encoded, as JSON, or without a content type. */
  readonly form?: string | undefined;
  readonly json?: Json;
  readonly raw?: string;
  /** `null` removes a default header. */
  readonly headers?: Readonly<Record<string, string | null>>;
  /** Credentials for basic authentication, as `user:password`. */
  readonly auth?: string;
  readonly on?: "peer";
  readonly timeout?: number;
  /** Sends the request this many times, and compares the last response. */
  readonly repeat?: number;
  /** Names the response for the templates of later steps. */
  readonly save?: string | undefined;

  /** Names the request for `await`. The scenario waits at most `settle` ms for the headers, then `after` ms more. */
  readonly bg?: string;
  readonly settle?: number;
  readonly after?: number;
  /** `await` ends with the response, after `ms`, or after `events` documents. It then disconnects, unless `keepOpen` is set. */
  readonly ms?: number;
  readonly events?: number;
  readonly keepOpen?: boolean;

  /** Sends the request without comparing its response. */
  readonly quiet?: boolean;
  /** Compares only the status and headers. */
  readonly skipBody?: boolean;
  /** Compares only JSON types, except in the fields that `keep` names. */
  readonly shape?: boolean;
  readonly keep?: readonly string[];
  /** Compares numbers as differences from this saved response. */
  readonly delta?: string;
  /** Whether lists of objects keep their order. Default: if the request has `sorted=true`. */
  readonly ordered?: boolean;
}

/** A sequence of steps that starts without visible keys. */
export interface HttpScenario extends Restriction {
  readonly name: string;
  readonly desc?: string;
  /** Lower numbers run first. Default: 50. */
  readonly order?: number;
  /** A scenario of lower `order` whose leftover state this one depends on. It is always played first. */
  readonly follows?: string;
  /** Needs a server of its own, with the flags in `args`. */
  readonly isolated?: boolean;
  readonly args?: Readonly<Partial<Record<Dialect, string>>>;
  /** Records the indexes of a new server literally. */
  readonly absolute?: boolean;
  /** Hidden keys to delete afterwards. */
  readonly cleanup?: readonly string[];
  /** The seed of a generated sequence. */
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
