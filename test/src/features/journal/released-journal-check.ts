/**
 * Opens a journal that release 0.3.0 wrote, from a `pg_dump --inserts`. The journal has two sets of keys and users:
 * those named `checkpoint` are only in the checkpoint, and those named `batches` are only in the batches after it. The
 * last batch is a login of root.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type Message, PostgresProcess, type Resources } from "../../harness/index.ts";
import { serve } from "./journal-fixture.ts";

const dump = readFileSync(new URL("../../../src/features/journal/testdata/journal-0.3.0.sql", import.meta.url), "utf8");
/** The values that release 0.3.0 reported after it had written this journal. */
const recorded = { clusterId: "12950435915553597340", revision: "11", hash: 3_586_960_203, compactRevision: "3" };
const recordedToken = "OcjmXsGVuxfzMGaL.44";

/** Throws unless the journal opens with its history, leases, users and v2 keys, and accepts writes. */
export async function checkReleasedJournal(t: Resources): Promise<void> {
  const postgres = await PostgresProcess.start({ fsync: "off" });
  t.defer(() => postgres.stop());
  await postgres.query(dump);
  const flags = ["--initial-cluster-state=existing"];
  const { server, client, get, put } = await serve(t, { url: postgres.url(), flags });
  const logIn = async (name: string) => {
    client.token = (await client.call("Auth.Authenticate", { name, password: name })).token;
  };
  await assert.rejects(get("batches/key"), /user name is empty/);
  client.token = recordedToken;
  await assert.rejects(get("batches/key"), /invalid auth token/);

  for (const [at, part] of ["checkpoint", "batches"].entries()) {
    await logIn(part);
    assert.deepEqual([await get(`${part}/key`), await get(`${part}/deleted`)], ["2", undefined]);
    await assert.rejects(put(`${part}/key`, "3"), /permission denied/);
    await logIn("root");
    const { grantedTTL, keys } = await client.call("Lease.LeaseTimeToLive", { ID: at + 1, keys: true });
    assert.deepEqual([grantedTTL, keys.map(String)], ["3600", [`${part}/leased`]]);
    const headers = { authorization: `Basic ${btoa("root:root")}` };
    const v2: Message = await (await fetch(`http://${server.endpoint}/v2/keys/${part}/key`, { headers })).json();
    assert.deepEqual([v2.node.value, v2.node.modifiedIndex], ["v2", at + 1]);
  }
  const { header, hash, compactRevision } = await client.call("Maintenance.HashKV", {});
  assert.deepEqual({ clusterId: header.clusterId, revision: header.revision, hash, compactRevision }, recorded);
  assert.equal((await put("next", "1")).header.revision, "12");
}
