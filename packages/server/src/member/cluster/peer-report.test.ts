import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { jsonSection, PeerReport, requestSection } from "./peer-report.ts";

const author = { clusterId: 1n, memberId: 2n };
const codec = jsonSection(({ count }) => (typeof count === "number" ? { count } : undefined));
const section = { name: "counter", codec };
const response = (status: number, text = ""): PeerResponse => ({
  status,
  headers: {},
  body: new TextEncoder().encode(text),
});

const report = new PeerReport(author);
report.provide(section, () => ({ count: 7 }));
report.provide({ name: "costly", codec }, () => assert.fail("a section is read only on request"));
const send = async (request: PeerRequest) => report.servePeer(request) ?? response(404);

test("requestSection() reads a section from the peer's report", async () => {
  assert.deepEqual(await requestSection(section, { ...author, send }), { state: "reported", value: { count: 7 } });
});

test("requestSection() returns the state unsupported if the peer lacks the section", async () => {
  assert.equal((await requestSection({ name: "later", codec }, { ...author, send })).state, "unsupported");
  assert.equal((await requestSection(section, { ...author, send: async () => response(404) })).state, "unsupported");
});

test("requestSection() returns the state failed for a wrong member or cluster ID, a malformed report and a request error", async () => {
  const targets = [
    { ...author, memberId: 3n, send },
    { ...author, clusterId: 3n, send },
    { ...author, send: async () => response(200, "<html>") },
    { ...author, send: async () => response(503) },
    { ...author, send: () => Promise.reject(new Error("refused")) },
  ];
  for (const target of targets) assert.equal((await requestSection(section, target)).state, "failed");
});
