import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpReply, HttpRequest } from "../adapters/index.ts";
import { Connection } from "../api/index.ts";
import type { ConflictError } from "./conflict-error.ts";
import type { Entry, RemovalStep } from "./key-space.ts";
import { keySpace2 } from "./key-space-2.ts";
import { keySpace3 } from "./key-space-3.ts";

/** Fake responses, keyed by the end of a path; `status` defaults to 200. */
type Answers = Readonly<Record<string, { readonly status?: number; readonly json: object }>>;

/** Returns a fake member that picks each response by the end of the request's path, and records the requests. */
function memberWith(responses: Answers) {
  const requests: { readonly path: string; readonly method: string; readonly body: string | undefined }[] = [];
  const sendRequest = async ({ path, method, body }: HttpRequest): Promise<HttpReply> => {
    requests.push({ path, method, body });
    const name = Object.keys(responses).find((one) => path.split("?")[0]!.endsWith(one));
    const { status = 200, json } = responses[name ?? ""] ?? { json: {} };
    return { status, text: JSON.stringify(json) };
  };
  const readLines = () => assert.fail("nobody watches here");
  return { connection: new Connection({ sendRequest, readLines }), requests };
}

const seen: Entry = {
  key: "/a",
  value: "old",
  revision: 7,
  createdRevision: 3,
  version: undefined,
  lease: undefined,
  expiresMs: undefined,
};

test("the v3 key space lists names after a given name, or from an offset", async () => {
  const page = { items: [{ folder: btoa("a/b/"), count: "12" }, { kv: { key: btoa("a/c") } }], next: btoa("a/d") };
  const { connection, requests } = memberWith({ list: { json: page }, "key-at": { json: { key: btoa("a/b/7") } } });
  const { load } = keySpace3(connection, "/");
  assert.deepEqual(await load({ prefix: "a/", after: "a", offset: undefined, limit: 2 }), {
    children: [
      { name: "b/", count: 12, isFolder: true },
      { name: "c", count: 1, isFolder: false },
    ],
    isLast: false,
  });

  await load({ prefix: "a/", after: "a/", offset: undefined, limit: 2 });
  await load({ prefix: "a/", after: "a", offset: 500, limit: 200 });
  const starts = requests.flatMap(({ body }) => (body === undefined ? [] : atob(JSON.parse(body).from)));
  assert.deepEqual(starts, ["a/a\0", "a/a0", "a/b/"]);
});

test("the v3 key space grants a lease for a new key, and revokes it if another client created the key first", async () => {
  const kv = { key: btoa("a"), value: btoa("theirs"), mod_revision: "9" };
  const txn = { header: { revision: "9" }, responses: [{ response_range: { kvs: [kv] } }] };
  const { connection, requests } = memberWith({ grant: { json: { ID: "255" } }, txn: { json: txn } });
  await assert.rejects(
    keySpace3(connection, "/").write({ key: "a", value: "mine", seen: undefined, lifetime: 60 }),
    (error: ConflictError<Entry>) => error.present.value === "theirs",
  );
  assert.deepEqual(
    requests.map(({ path }) => path.split("/").at(-1)),
    ["grant", "txn", "revoke"],
  );
  assert.match(requests[1]!.body!, /"mod_revision":"0".*"lease":"255"/);
});

test("a v3 write that keeps the lease sets ignore_lease only if the key has a lease", async () => {
  const { connection, requests } = memberWith({ txn: { json: { header: { revision: "9" }, succeeded: true } } });
  const space = keySpace3(connection, "/");
  for (const lease of ["ff", undefined])
    await space.write({ key: "a", value: "b", seen: { ...seen, lease }, lifetime: "keep" });
  assert.deepEqual(
    requests.map(({ body }) => body!.includes("ignore_lease")),
    [true, false],
  );
});

test("the v3 key space deletes a prefix in batches, and stops at a batch that another client changed", async () => {
  const kvs = Array.from({ length: 5_000 }, (_, at) => ({ key: btoa(`a/${at + 10_000}`) }));
  const responses = [{ kvs }, { succeeded: true }, { kvs: kvs.slice(0, 3) }, {}];
  const requests: string[] = [];
  const sendRequest = async ({ body }: HttpRequest): Promise<HttpReply> => {
    requests.push(body!);
    return { status: 200, text: JSON.stringify({ header: { revision: "9" }, ...responses[requests.length - 1] }) };
  };
  const space = keySpace3(new Connection({ sendRequest, readLines: () => assert.fail("nobody watches here") }), "/");
  await assert.rejects(
    space.removeAll("a/", { keys: 5_003, revision: 8 }),
    /another client wrote keys with this prefix/i,
  );
  const next = btoa("a/14999\0");
  const pieces = requests.filter((body) => body.includes("compare")).map((body) => JSON.parse(body));
  assert.deepEqual(
    pieces.map(({ success: [{ request_delete_range: range }] }) => range),
    [
      { key: btoa("a/"), range_end: next },
      { key: next, range_end: btoa("a0") },
    ],
  );
  assert.equal(pieces[0].compare[0].mod_revision, "9");
});

test("the v3 key space reports a step of a deletion only if it deleted keys", async () => {
  const steps: RemovalStep[] = [];
  for (const response of [{}, { deleted: "2" }]) {
    const txn = { header: { revision: "9" }, succeeded: true, responses: [{ response_delete_range: response }] };
    const space = keySpace3(memberWith({ txn: { json: txn } }).connection, "/");
    await space.removeAll("a/", { keys: 2, revision: 8 }, { onStep: (step) => steps.push(step) });
  }
  assert.deepEqual(steps, [{ revision: 9, count: 2 }]);
});

test("the v2 key space deletes a prefix key by key, and reports a key that changed just before its turn", async () => {
  const file = { key: "/a/b1/c", value: "", modifiedIndex: 5 };
  const listing = (modifiedIndex: number) => ({
    node: { nodes: [{ key: "/a/b1", dir: true, nodes: [{ ...file, modifiedIndex }] }, { key: "/a/c" }] },
  });
  const responses = [listing(5), { errorCode: 101 }, { errorCode: 108 }, listing(7)];
  const paths: string[] = [];
  const sendRequest = async ({ path }: HttpRequest): Promise<HttpReply> => {
    const text = JSON.stringify(responses[paths.push(path) - 1]);
    return { status: 200, text, headers: new Headers({ "X-Etcd-Index": "8" }) };
  };
  const connection = new Connection({ sendRequest, readLines: () => assert.fail("nobody watches here") });

  await assert.rejects(keySpace2(connection, undefined).removeAll("/a/b", { keys: undefined, revision: 6 }), {
    present: { keys: undefined, revision: 8 },
  });
  assert.deepEqual(paths.slice(1, 3), ["api/v2/keys/a/b1/c?prevIndex=5", "api/v2/keys/a/b1?dir=true"]);
});

test("the v2 key space lists the names in a directory that start with the prefix", async () => {
  const nodes = [
    { key: "/app/colour", value: "red" },
    { key: "/app/code", dir: true },
    { key: "/app/name", value: "x" },
  ];
  const { connection, requests } = memberWith({ "/": { json: { node: { dir: true, nodes } } } });
  const found = await keySpace2(connection, undefined).load({
    prefix: "/app/co",
    after: undefined,
    offset: undefined,
    limit: 200,
  });
  assert.deepEqual(
    found.children.map(({ name, isFolder }) => [name, isFolder]),
    [
      ["de/", true],
      ["lour", false],
    ],
  );
  assert.equal(requests[0]!.path, "api/v2/keys/app/");
});

test("a v2 write sends prevIndex and the remaining TTL for an existing key, and prevExist=false for a new one", async () => {
  const changed = memberWith({ a: { status: 412, json: { errorCode: 101, message: "Compare failed" } } });
  const space = keySpace2(changed.connection, undefined);
  const writing = {
    key: "/a",
    value: "\xc3\xa9",
    seen: { ...seen, expiresMs: Date.now() + 60_000 },
    lifetime: "keep",
  } as const;
  // After the failed comparison, `write` reads the key. That read gets the same error response, so `write` rejects.
  await assert.rejects(space.write(writing));
  const form = new URLSearchParams(changed.requests[0]!.body);
  assert.deepEqual([form.get("value"), form.get("prevIndex"), form.get("ttl")], ["é", "7", "60"]);
  const made = memberWith({ a: { status: 201, json: { node: { key: "/a", value: "é" } } } });
  await keySpace2(made.connection, undefined).write({ ...writing, seen: undefined, lifetime: "always" });
  assert.equal(made.requests[0]!.body, "value=%C3%A9&prevExist=false");
});

test("the v2 key space rejects binary values before sending them", async () => {
  const { connection } = memberWith({});
  await assert.rejects(
    keySpace2(connection, undefined).write({ key: "/a", value: "\xff", seen: undefined, lifetime: "always" }),
    /only UTF-8 text/,
  );
});

test("the v2 key space accepts a slash too few or too many, and refuses a name that is only dots", async () => {
  const { connection, requests } = memberWith({ "/": { json: { node: { nodes: [{ key: "/app/color" }] } } } });
  const { load, read, normalize } = keySpace2(connection, undefined);

  const { children } = await load({ prefix: normalize("//app/c"), after: undefined, offset: undefined, limit: 10 });
  assert.deepEqual(children, [{ name: "olor", count: undefined, isFolder: false }]);
  await read("message/");
  await assert.rejects(read("/app/../a"), /cannot have "\."/);
  assert.deepEqual(
    requests.map(({ path }) => path),
    ["api/v2/keys/app/", "api/v2/keys/message/"],
  );
});
