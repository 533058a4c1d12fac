/**
 * Reads and writes HTTP recordings. Only this file knows the abbreviations of the stored form. Responses are stored in
 * the collection `golden/DIALECT`, and their requests in `scenarios`. A randomly generated scenario has both its
 * requests and its responses in `random/DIALECT`.
 */
import { join } from "node:path";
import { readCollection, saveDocument } from "../collection.ts";
import { type Json, type JsonObject, rewrite, sortedBy, valueAt } from "../json.ts";
import { appliesTo, type Dialect, type HttpScenario, type HttpStep } from "./scenario.ts";

/**
 * A response body, in the field for its kind: one JSON document, a stream of JSON documents, or text. For an empty
 * body, no field is set.
 */
export type Body = { json?: Json; documents?: Json; text?: Json };

/** The recorded response to one step. Headers and body may contain the patterns of `compare.ts`. */
export interface Expected {
  /** The step's position in the scenario, counted from 1. */
  readonly step: number;
  /**
   * The HTTP status code. It is 0 if the headers had not arrived or the status varied, and `error` if etcd dropped the
   * connection.
   */
  readonly status: number | "error";
  readonly headers: JsonObject | undefined;
  /**
   * The expected `X-Etcd-Index` header: an offset from the index at the start of the scenario, `=N` for exactly N, `~`
   * for any value, or `?` if the header is optional.
   */
  readonly index: number | string | undefined;
  /**
   * For an `await` step, whether the response must have ended. If it is `undefined`, the response may be complete or
   * not.
   */
  readonly isComplete: boolean | undefined;
  /** The expected body. If it is `undefined`, any body is accepted. */
  readonly body: Body | undefined;
  readonly endsInNewline: boolean;
}

/** A scenario and the responses of one release. */
export interface HttpRecording {
  readonly dialect: Dialect;
  readonly scenario: HttpScenario;
  readonly responses: readonly Expected[];
}

interface StoredRecording {
  readonly name: string;
  readonly dialect: Dialect;
  /** The distinct sets of response headers. Each response refers to one by its index in `h`. */
  readonly H: readonly JsonObject[];
  readonly steps: readonly StoredResponse[];
  readonly scenario?: Omit<HttpScenario, "steps"> & { readonly steps: readonly (HttpStep | string)[] };
}

/** The stored form of `Expected`, with one-letter field names; see `expandResponse`. */
interface StoredResponse {
  readonly i: number;
  readonly s: Expected["status"];
  readonly h: number | undefined;
  readonly x: Expected["index"];
  readonly c: number | undefined;
  readonly j: Json;
  readonly d: Json;
  readonly t: Json;
  readonly skip: 1 | undefined;
  readonly any?: 1;
  readonly n: 1 | undefined;
}

/** Returns the scenarios of a folder, recorded or not, except generated ones. */
export function readHttpScenarios(folder: string): HttpScenario[] {
  return readCollection(join(folder, "scenarios"));
}

/** Returns a dialect's recordings in the order of replay. Throws if one has no scenario. */
export function readHttpRecordings(folder: string, dialect: Dialect): HttpRecording[] {
  const scenarios = readHttpScenarios(folder);
  const stored = ["golden", "random"].flatMap((part) => readCollection<StoredRecording>(join(folder, part, dialect)));

  const recordings = sortedBy(stored, ({ name }) => name).map((recording) => {
    const scenario = recording.scenario ?? scenarios.find(({ name }) => name === recording.name);
    if (scenario === undefined) throw new Error(`the recording ${recording.name} in ${folder} has no scenario`);

    const responses = recording.steps.map((response) => expandResponse(response, recording.H));
    return { dialect, scenario: { ...scenario, steps: scenario.steps.map(expandStep) }, responses };
  });

  const applicable = recordings.filter(({ scenario }) => appliesTo(scenario, dialect));
  return sortedBy(applicable, ({ scenario }) => scenario.order ?? 50);
}

/** Adds a recording and its scenario to a folder, or replaces them. */
export function saveHttpRecording(folder: string, { dialect, scenario, responses }: HttpRecording): void {
  const headerSets = [...new Set(responses.flatMap(({ headers }) => JSON.stringify(headers) ?? []))];
  const stored: StoredRecording = {
    name: scenario.name,
    dialect,
    H: headerSets.map((text) => JSON.parse(text)),
    steps: responses.map((response) => abbreviateResponse(response, headerSets)),
  };

  if (scenario.seed !== undefined) return saveDocument(join(folder, "random", dialect), { ...stored, scenario });
  saveDocument(join(folder, "scenarios"), scenario);
  saveDocument(join(folder, "golden", dialect), stored);
}

/**
 * Expands a step that is abbreviated as `PUT ~/a|FORM|SAVE`. `~` stands for `/v2/keys`, and a NUL character as FORM
 * means that there is no form body.
 */
function expandStep(step: HttpStep | string): HttpStep {
  if (typeof step !== "string") return step;

  const [request = "", form, save] = step.split("|");
  return { do: request.replace(" ~", " /v2/keys"), form: form === "\0" ? undefined : form, save };
}

function expandResponse(stored: StoredResponse, headerSets: readonly JsonObject[]): Expected {
  const body = { json: stored.j, documents: stored.d, text: stored.t };
  return {
    step: stored.i,
    status: stored.s,
    headers: stored.h === undefined ? undefined : headerSets[stored.h],
    index: stored.x,
    isComplete: stored.c === 0 || stored.c === 1 ? stored.c === 1 : undefined,
    body: stored.skip || stored.any ? undefined : (rewrite(body, expandIndex) as Body),
    endsInNewline: stored.n === 1,
  };
}

function abbreviateResponse(response: Expected, headerSets: readonly string[]): StoredResponse {
  const body = rewrite(response.body, abbreviateIndex) as Body | undefined;
  return {
    i: response.step,
    s: response.status,
    h: response.headers && headerSets.indexOf(JSON.stringify(response.headers)),
    x: response.index,
    c: response.isComplete === undefined ? undefined : Number(response.isComplete),
    j: body?.json,
    d: body?.documents,
    t: body?.text,
    skip: body === undefined ? 1 : undefined,
    n: response.endsInNewline ? 1 : undefined,
  };
}

/** Expands the abbreviation `"@5"` to `{"$i": 5}`, and unescapes a leading `@@` to `@`. */
function expandIndex(value: Json): Json {
  if (typeof value !== "string") return undefined;
  return /^@-?\d+$/.test(value) ? { $i: Number(value.slice(1)) } : value.replace(/^@@/, "@");
}

function abbreviateIndex(value: Json): Json {
  if (typeof value === "string") return value.replace(/^@/, "@@");

  const offset = valueAt(value, "$i");
  return typeof offset === "number" ? `@${offset}` : undefined;
}
