import assert from "node:assert/strict";
import { test } from "node:test";
import { bin } from "../../harness/index.ts";
import { startDataServer } from "./data-server.ts";

test("check datascale leaves no key behind if its prefix has characters of several bytes", async (t) => {
  const server = await startDataServer({ binary: bin("etcd") });
  t.after(() => server.stop());

  await server.ctl("check datascale --prefix /prüfung/");

  assert.equal(await server.client.count({ prefix: "/" }), 0);
});
