import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import { bin, eventually, freePorts, ServerProcess } from "../../harness/index.ts";
import { startProxy } from "../proxy/index.ts";
import { CtlProcess } from "./ctl-process.ts";

const binary = bin("etcd");
const ttl = 15;

/**
 * Starts a member with authentication and a proxy for it. Returns helpers that run etcdctl and invalidate all tokens.
 */
async function createCluster(t: TestContext, tokenKind: "simple" | "jwt") {
  const folder = mkdtempSync(join(tmpdir(), "etcd-tokens-"));
  writeFileSync(join(folder, "key"), "a secret that signs the tokens of this test");
  const tokens = tokenKind === "jwt" ? `jwt,sign-method=HS256,priv-key=${join(folder, "key")}` : "simple";
  const flags = ["--auth-token", tokens, "--bcrypt-cost", "4"];
  const options = { binary, flags, ports: (await freePorts(2)) as [number, number], dataDir: join(folder, "data") };
  let server = await ServerProcess.start(options);
  const { endpoint } = server;
  const proxy = await startProxy(["--endpoints", endpoint]);
  const root = new EtcdClient({ endpoints: endpoint, auth: { username: "root", password: "secret" } });
  const started: CtlProcess[] = [];
  t.after(async () => {
    for (const one of started) one[Symbol.dispose]();
    root.close();
    await proxy.stop();
    await server.stop();
    rmSync(folder, { recursive: true });
  });
  await root.call(services.Auth.UserAdd, { name: "root", password: "secret" });
  await root.access.addRole("root");
  await root.access.grantRole("root", { role: "root" });
  await root.access.enable();
  const run = (line: string, at = endpoint): CtlProcess => {
    started.push(new CtlProcess(["--endpoints", at, "--user=root:secret", ...line.split(" ")]));
    return started.at(-1)!;
  };
  /**
   * Adds a role, which invalidates JWTs, and restarts the member, which invalidates simple tokens and breaks every
   * stream.
   */
  const invalidateTokens = async (): Promise<void> => {
    await root.access.addRole("another");
    await server.kill();
    server = await ServerProcess.start(options);
  };
  return { endpoint, proxy, root, run, started, invalidateTokens };
}

/** Waits until the remaining TTL of a lease increases, which shows that it was renewed. */
async function renewal(client: EtcdClient, id: bigint): Promise<void> {
  let least = Number.POSITIVE_INFINITY;
  await eventually(`lease ${id} is renewed`, async () => {
    const { ttl: left } = await client.call(services.Lease.LeaseTimeToLive, { id });
    least = Math.min(least, left);
    return left > least ? true : undefined;
  });
}

describe("long-running etcdctl commands", { concurrency: true }, () => {
  for (const tokenKind of ["simple", "jwt"] as const) {
    test(`long-running commands log in again when ${tokenKind} tokens go stale`, { timeout: 120_000 }, async (t) => {
      const { endpoint, proxy, root, run, started, invalidateTokens } = await createCluster(t, tokenKind);
      await root.put("from/a", "before");
      const watchers = [endpoint, proxy.endpoint].map((at) => run("watch from/a --rev 1", at));
      const leader = run("elect office first");
      const observer = run("elect -l office");
      const top = run("top --interval 200ms");
      run(`make-mirror ${endpoint} --prefix from/ --dest-prefix to/ --dest-user root:secret`);
      const mirrored = (value: string) =>
        eventually(`${value} is mirrored`, async () => ((await root.get("to/a"))?.value === value ? true : undefined));
      await Promise.all([...watchers.map((one) => one.printed(/before/)), mirrored("before")]);
      await Promise.all([leader.printed(/first/), observer.printed(/first/), top.printed(/from\//)]);
      const candidate = run("elect office second");
      await eventually("two candidates", async () => (await root.getAll({ prefix: "office/" })).entries[1]);
      const leases = [1n, 2n];
      for (const id of leases) await root.call(services.Lease.LeaseGrant, { id, ttl });
      const keepers = [run("lease keep-alive 1"), run("lease keep-alive 2", proxy.endpoint)];
      const holder = run(`lock --ttl=${ttl} job`);
      leases.push(BigInt(`0x${await holder.printed(/(?<=job\/)\w+(?=\n)/)}`));
      await Promise.all(keepers.map((one) => one.printed(/keepalived/)));

      await invalidateTokens();

      await root.put("from/a", "after");
      await root.put("later/a", "");
      await Promise.all([...watchers.map((one) => one.printed(/after/)), mirrored("after"), top.printed(/later\//)]);
      for (const { stdout } of watchers) assert.equal(stdout, "PUT\nfrom/a\nbefore\nPUT\nfrom/a\nafter\n");
      await Promise.all(leases.map((id) => renewal(root, id)));
      assert.deepEqual(
        started.filter((one) => !one.isRunning).map(({ stderr }) => stderr),
        [],
      );
      assert.equal(candidate.stdout, "");
      leader.child.kill("SIGINT");
      await Promise.all([candidate.printed(/second/), observer.printed(/second/)]);
      assert.match(observer.stdout, /^office\/\w+\nfirst\noffice\/\w+\nsecond\n$/);
      await root.delete({ prefix: "job/" });
      assert.deepEqual([await leader.closed, await holder.closed], [0, 1]);
    });
  }
});
