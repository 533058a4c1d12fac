/** Tests that large responses, which a real server with a small memory limit streams, arrive complete. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { bin, ServerProcess } from "../../harness/index.ts";

const binary = bin("etcd");
const base64 = (text: string) => Buffer.from(text).toString("base64");
const value = base64("v".repeat(100_000));
const everything = { key: base64("/k/"), range_end: base64("/k0") };
let server: ServerProcess;

interface Listed {
  readonly kvs: { readonly value: string }[];
  readonly count: string;
}

async function post<Response>(path: string, request: unknown): Promise<Response> {
  const response = await fetch(`http://${server.endpoint}/v3/kv/${path}`, {
    method: "POST",
    body: JSON.stringify(request),
  });
  assert.equal(response.status, 200);
  return (await response.json()) as Response;
}

function assertComplete({ kvs, count }: Listed, expected: number): void {
  assert.deepEqual([kvs.filter((kv) => kv.value === value).length, count], [expected, String(expected)]);
}

before(async () => {
  server = await ServerProcess.start({ binary, flags: ["--memory-limit", "256MiB"] });
  await Promise.all(Array.from({ length: 40 }, (_, i) => post("put", { key: base64(`/k/${i}`), value })));
});
after(() => server.stop());

test("the JSON gateway returns all keys and values of a large range", async () => {
  assertComplete(await post<Listed>("range", { ...everything, sort_order: "DESCEND", sort_target: "MOD" }), 40);
});

test("large ranges in a transaction see exactly the writes before them", async () => {
  const range = { request_range: everything };
  const put = { request_put: { key: base64("/k/new"), value } };
  type Txn = { responses: { response_range: Listed }[] };
  const { responses } = await post<Txn>("txn", { success: [range, put, range] });
  assertComplete(responses[0]!.response_range, 40);
  assertComplete(responses[2]!.response_range, 41);
  assertComplete((await post<Txn>("txn", { success: [range] })).responses[0]!.response_range, 41);
});

test("a large v2 listing is sorted and nested like a small one, with and without quorum", async () => {
  const url = `http://${server.endpoint}/v2/keys`;
  const keys = Array.from({ length: 60 }, (_, i) => `/dir/${i % 3}/${(i * 37) % 60}`);
  const body = new URLSearchParams({ value: '"é'.repeat(2000) });
  await Promise.all(keys.map(async (key) => (await fetch(url + key, { method: "PUT", body })).text()));
  const get = async (path: string) => (await fetch(`${url}${path}`)).text();
  const local = await get("/dir?recursive=true&sorted=true");
  const quorum = await get("/dir?recursive=true&sorted=true&quorum=true");
  assert.equal(local, quorum);
  const { node } = JSON.parse(local) as { node: { modifiedIndex: number; nodes: { nodes: { key: string }[] }[] } };
  const files = node.nodes.flatMap(({ nodes }) => nodes);
  assert.deepEqual(
    files.map(({ key }) => key),
    keys.sort(),
  );
  assert.deepEqual(files[0], JSON.parse(await get(keys[0]!)).node);
  assert.ok(node.modifiedIndex > 0);
  assert.equal(JSON.parse(await get("/?recursive=true")).node.nodes[0].nodes.length, 3);
});

test("--memory-limit is exported as etcd_server_memory_limit_bytes", async () => {
  const page = await (await fetch(`http://${server.endpoint}/metrics`)).text();
  assert.match(page, /^etcd_server_memory_limit_bytes (268435456|2\.68435456e\+08)$/m);
});
