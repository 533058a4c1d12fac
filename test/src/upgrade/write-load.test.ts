/** Tests that the write load tolerates and counts outages, and reports every other failure. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { status } from "@grpc/grpc-js";
import { eventually, type Message } from "../harness/index.ts";
import { WriteLoad } from "./write-load.ts";

const created = async () => Response.json({}, { status: 201 });
const raftError = (cause: string) => async () => Response.json({ errorCode: 300, cause }, { status: 500 });
const failing = (fields: object) => () => Promise.reject(Object.assign(new Error("failed"), fields));

/** Lets a fake member respond to at least one write of each API, and returns the stopped load. */
async function loadWith(t: TestContext, { v2 = created, v3 = async () => {} }): Promise<WriteLoad> {
  const fetch = t.mock.method(globalThis, "fetch", v2);
  const call = t.mock.fn(v3);
  const member: Message = { name: "m1", client: { call }, process: { alive: true, endpoint: "127.0.0.1:0" } };

  const load = new WriteLoad([member], "1");
  await eventually(
    "both APIs are used",
    async () => (fetch.mock.callCount() > 0 && call.mock.callCount() > 0) || undefined,
  );
  await load.stop();
  return load;
}

for (const [what, responses] of Object.entries({
  "an unavailable member": { v3: failing({ code: status.UNAVAILABLE }) },
  "a refused connection": { v2: failing({ cause: { code: "ECONNREFUSED" } }) },
  "a v2 write without a leader": { v2: raftError("etcdserver: no leader") },
})) {
  it(`WriteLoad tolerates ${what}, and counts it as an outage`, async (t) => {
    const load = await loadWith(t, responses);

    load.expectNoRejection();
    assert.ok(load.outageCount > 0);
  });
}

for (const [what, responses] of Object.entries({
  "an unknown gRPC error": { v3: failing({ code: status.UNKNOWN, details: "assertion failed" }) },
  "an internal v2 error": { v2: raftError("received response with no Event/Watcher") },
  "a response that is not JSON": { v2: async () => new Response("404 page not found", { status: 404 }) },
  "a new v2 key that already exists": { v2: async () => Response.json({}) },
})) {
  it(`WriteLoad reports ${what} as a rejected write`, async (t) => {
    const load = await loadWith(t, responses);

    assert.throws(() => load.expectNoRejection(), /rejected/);
  });
}
