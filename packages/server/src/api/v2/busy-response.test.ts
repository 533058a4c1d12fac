import assert from "node:assert/strict";
import { test } from "node:test";
import { PasswordsBusyError } from "../../ports/index.ts";
import { withBusyResponse } from "./busy-response.ts";

test("a request gets a 503 response when the queue of password checks is full", async () => {
  const response = await withBusyResponse(() => Promise.reject(new PasswordsBusyError("too many passwords to check")))({
    method: "GET",
    path: "/",
    query: "",
    headers: {},
    body: new Uint8Array(0),
    tls: undefined,
    remoteAddress: "",
    signal: new AbortController().signal,
  });
  assert.equal(response.status, 503);
});
