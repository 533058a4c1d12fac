import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpReply, HttpRequest } from "../adapters/index.ts";
import { followChanges } from "./changes.ts";
import { Connection } from "./connection.ts";
import { decimalId, hexId, KeyValues } from "./key-values.ts";
import { Permissions } from "./permissions.ts";
import { explain, RequestError } from "./request-error.ts";

/** Returns a fake member that gives the same response to every request, and records the requests. */
function memberThatSays(status: number, value: object | string, lines: readonly object[] = []) {
  const requests: HttpRequest[] = [];
  const text = typeof value === "string" ? value : JSON.stringify(value);
  const sendRequest = async (request: HttpRequest): Promise<HttpReply> => {
    requests.push(request);
    return { status, text };
  };
  async function* readLines(request: HttpRequest): AsyncGenerator<string, HttpReply | undefined, undefined> {
    requests.push(request);
    for (const line of lines) yield JSON.stringify(line);
    return status === 200 ? undefined : { status, text };
  }
  return { connection: new Connection({ sendRequest, readLines }), requests };
}

test("ask() sends the X-Etcd-Dashboard header, and after a login also the token in Authorization", async () => {
  const { connection, requests } = memberThatSays(200, {});
  await connection.ask("api/cluster");
  connection.authorization = "token";
  await connection.ask("api/v3/kv/range", { body: {} });
  assert.deepEqual(requests[0]!.headers, { "X-Etcd-Dashboard": "1" });
  assert.equal(requests[1]!.method, "POST");
  assert.deepEqual(requests[1]!.headers, {
    "X-Etcd-Dashboard": "1",
    "Content-Type": "application/json",
    Authorization: "token",
  });
});

const refusals = [
  [401, { code: 16, message: "invalid auth token" }, "login", /Log in again/],
  [403, { code: 7, message: "permission denied" }, "forbidden", /Access denied \(permission denied\)/],
  [400, { code: 11, message: "compacted" }, "compacted", /was compacted/],
  [429, { code: 8, message: "database space exceeded" }, "full", /out of space/],
  [503, { code: 14, message: "no leader" }, "unavailable", /no leader/],
  [400, { errorCode: 107, message: "Not a file", cause: "/a" }, "refused", /Not a file: \/a/],
  [502, "<html>", "unavailable", /<html>/],
  [404, "404 page not found", "off", /API is disabled/],
  [400, { code: 3, message: "etcdserver: revision of auth store is old" }, "login", /Log in again/],
  [404, { code: 5, message: "lease not found" }, "refused", /lease not found/],
] as const;

for (const [status, value, failure, words] of refusals)
  test(`a response with status ${status} is reported as a RequestError whose failure is ${failure}`, async () => {
    const refused = memberThatSays(status, value).connection.ask("api/cluster");
    const error = await refused.catch((reason: unknown) => reason);
    assert.ok(error instanceof RequestError);
    assert.equal(error.failure, failure);
    assert.match(explain(error), words);
  });

test("put() is conditional on the key's last seen mod revision, and returns the current key if another client changed it", async () => {
  const kv = {
    key: btoa("a"),
    value: btoa("theirs"),
    create_revision: "2",
    mod_revision: "7",
    version: "3",
    lease: "-1",
  };
  const { connection, requests } = memberThatSays(200, {
    header: { revision: "7" },
    responses: [{ response_range: { kvs: [kv] } }],
  });
  const result = await new KeyValues(connection).put({ key: "a", value: "mine", seenRevision: 5, lease: "keep" });
  assert.deepEqual(result, {
    isDone: false,
    present: { key: "a", value: "theirs", createRevision: 2, modRevision: 7, version: 3, lease: "ffffffffffffffff" },
  });
  const { compare, success } = JSON.parse(requests[0]!.body!);
  assert.deepEqual(compare, [{ key: btoa("a"), target: "MOD", result: "EQUAL", mod_revision: "5" }]);
  assert.deepEqual(success, [{ request_put: { key: btoa("a"), value: btoa("mine"), ignore_lease: true } }]);
});

test("hexId() and decimalId() convert between signed decimal and unsigned hexadecimal IDs, even with the high bit set", () => {
  for (const [decimal, hex] of [
    ["7587869", "73c81d"],
    ["-2", "fffffffffffffffe"],
  ] as const)
    assert.deepEqual([hexId(decimal), decimalId(hex)], [hex, decimal]);
});

test("followChanges() decodes keys and values from Base64, and reports when changes were omitted", async () => {
  const change = { kind: "put", revision: 3, isNew: true };
  const responses = [
    { revision: 3, changes: [{ ...change, key: btoa("a"), value: btoa("v") }], isCut: false },
    { revision: 4, changes: [{ ...change, key: btoa("\xff"), value: null }], isCut: true },
  ];
  const { connection, requests } = memberThatSays(
    200,
    "",
    responses.map((result) => ({ result })),
  );
  const seen = [];
  const wanted = { prefix: "\xfb\xef", fromRevision: 3, signal: new AbortController().signal };
  for await (const some of followChanges(connection, wanted)) seen.push(some);
  assert.deepEqual(seen, [
    { revision: 3, changes: [{ ...change, key: "a", value: "v" }], isCut: false },
    { revision: 4, changes: [{ ...change, key: "\xff", value: undefined }], isCut: true },
  ]);
  assert.equal(requests[0]!.path, "api/changes?prefix=%2B%2B8%3D&from=3");
});

test("Permissions derives the writable keys and readable ranges from a user's grants, and lets root write any key", () => {
  const granted = [
    { kind: "readwrite", key: "app/", rangeEnd: "app0" },
    { kind: "write", key: "one", rangeEnd: "" },
    { kind: "read", key: "x", rangeEnd: "\0" },
  ] as const;
  const permissions = new Permissions({ roles: ["dev"], granted });
  assert.deepEqual(
    ["app/a", "app0", "one", "one1", "x"].map((key) => permissions.mayWrite(key)),
    [true, false, true, false, false],
  );
  assert.deepEqual(
    permissions.readable.map(({ key }) => key),
    ["app/", "x"],
  );
  assert.ok(new Permissions({ roles: ["root"], granted: [] }).mayWrite("x"));
});
