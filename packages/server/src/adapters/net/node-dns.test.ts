import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeDns } from "./node-dns.ts";

test("an IP address resolves to itself, and localhost resolves to IPv4", async () => {
  const dns = new NodeDns({ servers: [] });
  assert.deepEqual([await dns.address("10.0.0.1"), await dns.address("::1")], ["10.0.0.1", "::1"]);
  assert.equal(await dns.address("localhost"), "127.0.0.1");
});
