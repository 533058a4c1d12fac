/**
 * Checks the two API references against the code's tables. `REWRITE_GOLDEN=1` rewrites the tables
 * that are derived from the code.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { allMethods, type MethodInfo, services, type V2Error, v2Errors } from "@etcd-ts/proto";
import { clientRouteRules, legacyTraits, peerRouteRules } from "@etcd-ts/server/testing";
import { readText, repositoryRoot } from "../tidy/index.ts";
import { FieldTables } from "./v3-fields.ts";

type Method = MethodInfo<unknown, unknown>;
type Rows = readonly (readonly string[])[];

/** The services that have a section of their own, in the order of the page. */
const sections = [
  "KV",
  "Watch",
  "Lease",
  "Lock",
  "Election",
  "Cluster",
  "Maintenance",
  "Auth",
  "Browse",
  "Quota",
] as const;

const traitTitles = {
  flatEvents: "events without a nested `node`",
  knowsDirectories: "`dir`, `stream`, and conditions on `DELETE`",
  foldsBooleans: "`True` means `true`",
  servesPeers: "`/v2/peers`",
  knowsQuorum: "`quorum`",
  servesHead: "`HEAD`",
  watchSendsHeaders: "a watch sends its headers at once",
  showsEmptyValues: "responses show an empty `value`",
} as const;

/** Checks that the page's tables with this first heading are `tables`, in order. */
function checkTables(name: string, head: readonly string[], tables: readonly Rows[]): void {
  const path = join(repositoryRoot, "docs", name);
  const format = (rows: Rows) => [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |\n`);
  const texts = tables.map((rows) => format(rows).join(""));
  const pattern = new RegExp(`^\\| ${head[0]} \\|.*\\n(?:\\|.*\\n)*`, "gm");

  if (process.env["REWRITE_GOLDEN"] === "1") {
    const rest = [...texts];
    const page = readFileSync(path, "utf8").replace(pattern, () => rest.shift() ?? "");
    writeFileSync(path, page);
  }
  assert.deepEqual(readFileSync(path, "utf8").match(pattern), texts, "run this test with REWRITE_GOLDEN=1");
}

function rowOf({ path, kind, gatewayPaths, request, response }: Method): string[] {
  const quoted = (names: readonly string[]) => names.map((name) => `\`${name}\``).join(", ");
  const name = quoted([path.split(".").at(-1)!]) + (kind === "unary" ? "" : " (stream)");
  const messages = [request, response].map(({ typeName, fields }) =>
    fields.every(({ protoName }) => protoName === "header") ? "" : typeName.split(".").at(-1)!,
  );
  return [name, quoted(gatewayPaths) || "only gRPC", ...messages];
}

test("the v3 reference lists every method, and has an example for each that the gateway serves", () => {
  const own = sections.map((name) => Object.values<Method>(services[name]));
  const others = allMethods.filter((method) => !own.flat().includes(method));
  const tables = [...own, others].map((methods) => methods.map(rowOf));
  checkTables("v3-reference.md", ["method", "gateway path", "request", "response"], tables);

  const page = readText("docs/v3-reference.md")!;
  const paths = allMethods.flatMap(({ gatewayPaths }) => gatewayPaths.slice(0, 1));
  const lacking = paths.filter((path) => !new RegExp(`(v3|first \\d) ${path.slice("/v3/".length)}\\s`).test(page));
  assert.deepEqual(lacking, []);
});

test("the v3 reference explains every field and enum value of its sections' methods", () => {
  const typeNames = sections.map((name) =>
    Object.values<Method>(services[name]).flatMap(({ request, response }) => [request.typeName, response.typeName]),
  );
  const fields = new FieldTables();
  const tables = [["etcdserverpb.ResponseHeader"], ...typeNames].map((names) => fields.rowsOf(names));
  checkTables("v3-reference.md", ["message", "field", "type", "meaning"], tables);
});

test("the v2 reference has the server's error codes, and the differences between its 0.x dialects", () => {
  const errors = Object.entries<V2Error>(v2Errors).map(([code, { http, message, message02 = "" }]) => [
    code,
    String(http),
    message,
    message02,
  ]);
  checkTables("v2-reference.md", ["code", "HTTP status", "message", "in 0.2"], [errors]);

  const traits = (Object.keys(traitTitles) as (keyof typeof traitTitles)[]).map((name) => [
    traitTitles[name],
    ...Object.values(legacyTraits).map((release) => (release[name] ? "yes" : "no")),
  ]);
  checkTables("v2-reference.md", ["feature", ...Object.keys(legacyTraits)], [traits]);
});

test("the v2 reference names every route and every parameter of the keys API", () => {
  const paths = [...clientRouteRules, ...peerRouteRules].map(({ path }) => path);
  const routes = paths.filter((path) => /^\/(v1|v2|mod)\//.test(path) && path !== "/v2/held");

  const parsers = ["v2/keys-request", "legacy/legacy-keys", "legacy/legacy-watch", "legacy/v1-keys"];
  const source = parsers.map((name) => readText(`packages/server/src/api/${name}.ts`)).join("");
  const parameters = [...source.matchAll(/\.(?:get|index|flag|optionalFlag)\("(\w+)"\)/g)].map(
    ([, name]) => `\`${name}`,
  );
  assert.ok(routes.length > 15 && new Set(parameters).size > 12);

  const page = readText("docs/v2-reference.md")!;
  assert.deepEqual(
    [...routes, ...parameters].filter((name) => !page.includes(name)),
    [],
  );
});
