/** The format of v3 recordings. A step holds a request and, in `want`, the normalized response of etcd. */
import { join } from "node:path";
import { readCollection, saveDocument } from "../collection.ts";
import { isObject, type Json, type JsonObject, rewrite } from "../json.ts";

/** The metadata of a gRPC call. A value may be a variable such as `$T1`. */
export type CallMetadata = { token?: string; meta?: Record<string, string> };

/** A method such as `KV.Put`, and its request. */
export type Call = CallMetadata & { rpc: string; req?: JsonObject; authority?: string; deadline?: number };

type Actions = {
  /** Makes a unary call and waits for the response. */
  call: Call;
  /** Repeats a call until the response has the expected value at a path. `until` gives the path and the value. */
  poll: Call & { until: [path: string, value: Json] };
  /** Makes a unary call whose request is the raw bytes in `b64`. */
  raw: CallMetadata & { path: string; b64?: string };
  /** Downloads a snapshot, and reports its framing and checksum. */
  snapshot: CallMetadata;

  /** Starts a unary call in the background. */
  bg: Call & { id: string };
  /** Reports whether a background call is still pending. */
  pending: { id: string };
  /** Waits for the response of a background call. */
  await: { id: string };
  /** Cancels a call that `bg` started. */
  abort: { id: string };

  /** Opens a bidirectional stream, named `id`. */
  open: Call & { id: string };
  /** Opens a server stream with the request `req`. */
  sopen: Call & { id: string };
  send: { id: string; msg: JsonObject };
  /**
   * Reads the next `n` messages of a stream. `watch` selects only the messages of one watch ID, and `sort` orders the
   * messages by watch ID.
   */
  recv: { id: string; n: number; watch?: number | string; sort?: boolean };
  /**
   * Reads the events of one watch, however they are batched into responses. While recording, it waits until none has
   * arrived for `idle` ms.
   */
  events: { id: string; watch: number | string; idle?: number };
  /** Like `events`, for every watch of several streams. */
  sync: { ids: string[]; idle?: number };
  /**
   * Waits for `ms` milliseconds and returns the stream's unread responses. Scenarios mostly use it to check that
   * nothing arrives.
   */
  quiet: { id: string };
  /** Closes the sending side of a stream. */
  close: { id: string };
  cancel: { id: string };
  /** Waits for the final status of a stream. */
  status: { id: string };

  /**
   * Sends an HTTP request with `body` as JSON, or with `text` as is. `show` names the response headers to compare. With
   * `lines`, the response is expected to have one JSON document per line.
   */
  http: {
    method?: string;
    path: string;
    headers?: Record<string, string>;
    body?: Json;
    text?: string;
    show?: string[];
    lines?: boolean;
  };
  /** Opens a stream of the JSON gateway. */
  hopen: { id: string; path: string; headers?: Record<string, string>; body: Json };
  /** Reads the next `n` lines from a stream of the JSON gateway. */
  hrecv: { id: string; n: number };
  hclose: { id: string };
  /** Reports the Prometheus type of each named metric on `/metrics`. */
  metrics: { names: string[] };

  sleep: { ms: number };
};

/** A step of the given kinds. `ms` overrides how long the step waits. */
export type Step<Kind extends keyof Actions = keyof Actions> = {
  [Each in Kind]: Actions[Each] & { do: Each; ms?: number; want?: Json };
}[Kind];

/** A sequence of steps that starts on an empty store. */
export interface GrpcScenario {
  readonly name: string;
  readonly about?: string;
  readonly tags?: readonly string[];
  readonly steps: readonly Step[];
}

const keyValueFields = ["key", "value", "create_revision", "mod_revision", "version", "lease"];

/** Returns the scenarios of a folder of recordings, with abbreviations expanded. */
export function readGrpcScenarios(folder: string): GrpcScenario[] {
  return readCollection<GrpcScenario>(join(folder, "golden")).map((scenario) => ({
    ...scenario,
    steps: scenario.steps.map((step) => ({ ...step, want: rewrite(step.want, expandKeyValue) })),
  }));
}

/** Adds a recorded scenario to a folder of recordings, or replaces it. */
export function saveGrpcScenario(folder: string, scenario: GrpcScenario): void {
  saveDocument(join(folder, "golden"), scenario);
}

/**
 * Expands `{"$kv": […]}` to a KeyValue. The list holds the values of `keyValueFields`, with revisions relative to the
 * start.
 */
function expandKeyValue(value: Json): Json {
  const items = isObject(value) && value["$kv"];
  if (!Array.isArray(items)) return undefined;

  const keyValue: JsonObject = {};
  for (const [index, name] of keyValueFields.entries()) {
    const item = items[index] ?? undefined;
    if (item !== undefined) keyValue[name] = name.endsWith("_revision") ? `R+${item}` : item;
  }
  return keyValue;
}
