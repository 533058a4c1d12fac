import assert from "node:assert/strict";
import { test } from "node:test";
import { parseEndpoint } from "./parse-endpoint.ts";

const longForms = {
  ":2379": "localhost:2379",
  "https://:2379/": "https://localhost:2379",
  "http://a:1/v3": "http://a:1",
  "https://ann:x@[::1]:1/a@b?c#d": "https://[::1]:1",
  "http://:1?a": "localhost:1",
  "unix:etcd.sock": "unix://etcd.sock",
  "unixs:/run/etcd.sock": "unixs:///run/etcd.sock",
  "unix:2379": "http://unix:2379",
};

for (const [short, long] of Object.entries(longForms)) {
  test(`parseEndpoint() treats the endpoint ${short} as ${long}`, () => {
    assert.deepEqual(parseEndpoint(short, false), { ...parseEndpoint(long, false), url: short });
  });
}
