/**
 * Request parameters as Go's `Request.ParseForm` reads them: from body and query, with the body taking precedence and
 * the first of duplicate names winning. A malformed pair is skipped and recorded, because only some releases reject it.
 */
import { decodeDocument, encodeText } from "@etcd-ts/proto";
import type { HttpRequest } from "../../ports/index.ts";
import { decodeBytes } from "./go-url.ts";

/** The parameters of a request, by name. */
export interface Form {
  readonly values: ReadonlyMap<string, string>;
  /** The error for the first malformed part, worded as by Go's parser. */
  readonly error: string | undefined;
}

const emptyForm: Form = { values: new Map(), error: undefined };
/** The only media type whose body has parameters. */
export const formType = "application/x-www-form-urlencoded";

/** Returns the parameters of a request; never throws. */
export function parseForm(request: HttpRequest): Form {
  const mayHaveBody = request.method === "PUT" || request.method === "POST" || request.method === "PATCH";
  if (request.query === "" && !mayHaveBody) return emptyForm;
  const values = new Map<string, string>();
  const bodyError = mayHaveBody ? parseBody(request, values) : undefined;
  const queryError = request.query === "" ? undefined : parsePairs(request.query, values);
  return { values, error: bodyError ?? queryError };
}

function parseBody(request: HttpRequest, values: Map<string, string>): string | undefined {
  const declared = request.headers["content-type"];
  if (declared === formType) return parsePairs(decodeDocument(request.body), values);
  const { type, error } = parseMediaType(declared ?? "application/octet-stream");
  const pairsError = type === formType ? parsePairs(decodeDocument(request.body), values) : undefined;
  return error ?? pairsError;
}

/** Adds the pairs whose name is not in `values` yet. Returns the error of the first malformed pair. */
function parsePairs(text: string, values: Map<string, string>): string | undefined {
  let error: string | undefined;
  for (const pair of text.split("&")) {
    if (pair === "") continue;
    const problem = pair.includes(";") ? "invalid semicolon separator in query" : addPair(onItsOwn(pair, text), values);
    error ??= problem;
  }
  return error;
}

function addPair(pair: string, values: Map<string, string>): string | undefined {
  const at = pair.indexOf("=");
  const name = at < 0 ? pair : pair.slice(0, at);
  const value = at < 0 ? "" : pair.slice(at + 1);
  const broken = brokenEscape(name) ?? brokenEscape(value);
  if (broken !== undefined) return `invalid URL escape "${broken}"`;
  const decodedName = unescapeText(name);
  if (!values.has(decodedName)) values.set(decodedName, unescapeText(value));
  return undefined;
}

/**
 * Returns `value`, copied if it is shorter than half of `text`. V8 keeps a substring as a view of the whole string, so
 * a short value stored in the v2 tree would otherwise retain a long body.
 */
function onItsOwn(value: string, text: string): string {
  return 2 * value.length >= text.length ? value : decodeDocument(encodeText(value));
}

function brokenEscape(text: string): string | undefined {
  if (!text.includes("%")) return undefined;
  const at = text.search(/%(?![0-9a-fA-F]{2})/);
  return at < 0 ? undefined : text.slice(at, at + 3);
}

/** Decodes a name or value whose percent escapes are all valid. */
function unescapeText(text: string): string {
  const spaced = text.includes("+") ? text.replaceAll("+", " ") : text;
  if (!spaced.includes("%")) return spaced;
  try {
    return decodeURIComponent(spaced);
  } catch {
    return decodeBytes(spaced);
  }
}

const token = "[!#$%&'*+\\-.^_`|~0-9A-Za-z]";
const tokenPattern = new RegExp(`^${token}*`);
const parameterPattern = new RegExp(`^\\s*;\\s*${token}+\\s*=\\s*(?:${token}+|"(?:[^"\\\\]|\\\\.)*")`);

/** Returns the media type in lower case, and the error message that Go's parser would report, if any. */
export function parseMediaType(declared: string): { type: string; error: string | undefined } {
  const at = declared.indexOf(";");
  const type = (at < 0 ? declared : declared.slice(0, at)).trim().toLowerCase();
  const first = tokenPattern.exec(type)![0];
  const rest = type.slice(first.length);
  const problem = first === "" ? "no media type" : rest === "" ? undefined : subtypeProblem(rest);
  if (problem !== undefined) return { type: "", error: `mime: ${problem}` };
  const parameters = at < 0 ? "" : declared.slice(at);
  return { type, error: areParameters(parameters) ? undefined : "mime: invalid media parameter" };
}

function subtypeProblem(rest: string): string | undefined {
  if (!rest.startsWith("/")) return "expected slash after first token";
  const subtype = tokenPattern.exec(rest.slice(1))![0];
  if (subtype === "") return "expected token after slash";
  return rest.length > subtype.length + 1 ? "unexpected content after media subtype" : undefined;
}

/** Returns whether the text consists of valid media type parameters. Go allows a trailing semicolon. */
function areParameters(text: string): boolean {
  let rest = text;
  for (let found = parameterPattern.exec(rest); found !== null; found = parameterPattern.exec(rest))
    rest = rest.slice(found[0].length);
  return /^\s*(?:;\s*)?$/.test(rest);
}
