/**
 * Builds the request of a step, and fills in its templates: `{{base}}`, `{{name}}`, `{{url}}`, `{{peer}}`, and for a
 * saved response `x`, `{{x.node.key}}` or a shorthand such as `{{x:mi}}`. Each takes an offset, as in `{{base+3}}`. A
 * missing value becomes the base index.
 */
import type { Exchange, HttpRequest } from "../exchange.ts";
import { type Json, parseJson, valueAt } from "../json.ts";
import type { HttpStep, Target } from "./scenario.ts";

/** The state of one run of a scenario. */
export interface Context extends Target {
  /** The index of the v2 store at the start of the scenario. */
  readonly base: number;
  readonly saved: Map<string, Exchange>;
}

/** Returns the request of a `do` step. Throws if the step has no method and path. */
export function buildRequest(step: HttpStep, context: Context): HttpRequest {
  const [, method, path] = /^(\S+) (.*)$/s.exec(step.do ?? "") ?? [];
  if (method === undefined || path === undefined) throw new Error(`no method and path in ${JSON.stringify(step)}`);

  const headers: Record<string, string> = {};
  if (step.form !== undefined) headers["Content-Type"] = "application/x-www-form-urlencoded";
  if (step.json !== undefined) headers["Content-Type"] = "application/json";
  if (step.auth) headers["Authorization"] = `Basic ${Buffer.from(step.auth).toString("base64")}`;
  for (const [name, value] of Object.entries(step.headers ?? {})) {
    if (value === null) delete headers[name];
    else headers[name] = fill(value, context);
  }

  const template = step.raw ?? (step.json === undefined ? step.form : JSON.stringify(step.json));
  const body = template && fill(template, context);
  if (body !== undefined) headers["Content-Length"] = String(Buffer.byteLength(body));

  return { method, path: fill(path, context), headers, body };
}

function fill(template: string, context: Context): string {
  return template.replace(/\{\{\s*([^}]+?)([+-]\d+)?\s*\}\}/g, (...[, name, offset]) => {
    const value = String(lookUp(name, context) ?? "") || String(context.base);
    return offset === undefined ? value : String(Number(value) + Number(offset));
  });
}

function lookUp(name: string, context: Context): Json {
  if (name === "base" || name === "name" || name === "url" || name === "peer") return context[name];

  const [, savedName = "", separator, part = ""] = /^([^:.]+)([:.])(.*)$/.exec(name) ?? [];
  const response = context.saved.get(savedName);
  if (response === undefined) return undefined;

  return separator === "." ? valueAt(parseJson(response.text), part) : shorthandValue(response, part);
}

/**
 * Returns the part of a response that a shorthand names, such as `mi` for `modifiedIndex`. The field may be at the top
 * level of the body or inside its `node`.
 */
function shorthandValue(response: Exchange, shorthand: string): Json {
  const body = parseJson(response.text);
  const field = (name: string) => valueAt(body, `node.${name}`) ?? valueAt(body, name);

  switch (shorthand) {
    case "mi":
      return field("modifiedIndex") ?? field("index");
    case "ci":
      return field("createdIndex") ?? shorthandValue(response, "mi");
    case "key":
      return field("key");
    case "keybase":
      return String(field("key") ?? "")
        .split("/")
        .at(-1);
    case "xei":
      return response.headers["x-etcd-index"];
    case "text":
      return response.text.trim();
    default:
      throw new Error(`unknown shorthand :${shorthand} in a template`);
  }
}
