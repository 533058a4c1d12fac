import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpRequest, HttpResponse, Profiler } from "../../ports/index.ts";
import { createProfiles } from "./profiles.ts";

function fixture(take: Profiler["take"] = () => Promise.resolve("{}")) {
  const route = createProfiles({ take, commandLine: ["etcd", "--name", "a"] });
  return async (target: string, method = "GET"): Promise<HttpResponse | undefined> => {
    const [path = "", query = ""] = target.split("?");
    const { signal } = new AbortController();
    const body = new Uint8Array(0);
    const request: HttpRequest = { method, path, query, headers: {}, body, tls: undefined, remoteAddress: "", signal };
    return route(request);
  };
}

test("a profile runs for the requested or default number of seconds, and a CPU profile is downloaded as profile.cpuprofile", async () => {
  const taken: string[] = [];
  const get = fixture((kind, { seconds }) => {
    taken.push(`${kind} ${seconds}`);
    return Promise.resolve('{"nodes":[]}');
  });
  const profile = await get("/debug/pprof/profile?seconds=5");
  await get("/debug/pprof/profile");
  await get("/debug/pprof/heap");
  assert.deepEqual(taken, ["cpu 5", "cpu 30", "heap 10"]);
  assert.equal(profile?.body, '{"nodes":[]}');
  assert.equal(profile?.headers["Content-Disposition"], 'attachment; filename="profile.cpuprofile"');
});

const refusals: readonly [target: string, status: number, text: string][] = [
  ["/debug/pprof/profile?seconds=301", 400, "seconds must be between 0 and 300\n"],
  ["/debug/pprof/profile?seconds=x", 400, "seconds must be between 0 and 300\n"],
  ["/debug/pprof/goroutine?debug=2", 501, "there is no goroutine profile: this server runs on Node, not on Go\n"],
  ["/debug/pprof/nonsense", 404, "Unknown profile\n"],
];
for (const [target, status, text] of refusals)
  test(`${target} returns ${status} with an explanation`, async () => {
    const response = await fixture()(target);
    assert.deepEqual([response?.status, response?.body], [status, text]);
  });

test("a profile request is refused while another profile is in progress", async () => {
  const response = await fixture(() => Promise.resolve(undefined))("/debug/pprof/heap");
  assert.equal(response?.status, 503);
});

test("the pprof route serves an index and the command line, rejects POST, and does not handle paths outside /debug/pprof", async () => {
  const get = fixture();
  assert.match(String((await get("/debug/pprof/"))?.body), /\/debug\/pprof\/heap\?seconds=10/);
  assert.equal((await get("/debug/pprof/cmdline"))?.body, "etcd\0--name\0a");
  assert.equal(await get("/debug/vars"), undefined);
  assert.equal((await get("/debug/pprof/profile", "POST"))?.status, 405);
});
