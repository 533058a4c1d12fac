/**
 * Tests a cluster whose leader runs another etcd binary, which has no continuous backup. The follower with
 * `--backup-url` must archive everything.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ProcessCluster } from "../../harness/index.ts";
import { printed, snapshot } from "./commands.ts";

/**
 * Runs the mixed-cluster scenario in an empty folder, and returns a one-line summary. Two of the three members keep
 * running `binary` throughout.
 */
export async function runMixed(dir: string, binary: string): Promise<string> {
  const url = `file://${join(dir, "archive")}`;
  const cluster = new ProcessCluster();
  try {
    const leader = await cluster.plan("m1");
    const other = await cluster.plan("m2");
    const ours = await cluster.plan("m3");
    await Promise.all([leader, other, ours].map((member) => cluster.run(member, "new", { binary })));
    await cluster.lead(leader);
    const put = (value: string) => leader.client.call("KV.Put", { key: Buffer.from("k"), value: Buffer.from(value) });
    await put("before the upgrade");
    for (const value of ["after the upgrade", "after a restart"]) {
      await ours.process!.kill("SIGTERM");
      await cluster.run(ours, "existing", { flags: ["--backup-url", url, "--backup-interval", "200ms"] });
      const { revision } = (await put(value)).header;
      const status = new RegExp(`: uploading\\n.*newest restorable: revision ${revision} `, "s");
      await printed(ours.process!.endpoint, "snapshot backup-status", status);
    }
    assert.equal(await cluster.leader(), leader);
    const { hash } = await leader.client.call("Maintenance.HashKV", {});
    assert.match(await snapshot("verify", url), new RegExp(`hash ${hash} at revision 4,`));
    return `a follower backs up under a leader that runs ${binary}`;
  } finally {
    await cluster.stop();
  }
}
