/** A server for tests of the data commands, with an `etcdctl` that runs in this process. */
import assert from "node:assert/strict";
import { EtcdClient, services } from "@etcd-ts/client";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { prefixEnd } from "@etcd-ts/proto";
import { type ServerOptions, ServerProcess } from "../../harness/index.ts";

/** A running server, with a client and helpers that run `etcdctl` against it. */
export type DataServer = Awaited<ReturnType<typeof startDataServer>>;

/**
 * Starts a server. The result's `run` and `ctl` methods run an etcdctl command line, split at spaces, against it. `ctl`
 * asserts exit code 0 and returns stdout.
 */
export async function startDataServer(options: ServerOptions) {
  const server = await ServerProcess.start(options);
  const client = new EtcdClient({ endpoints: server.endpoint });
  const globalFlags = ["--endpoints", server.endpoint, "--command-timeout=60s", "--dial-timeout=60s"];

  const run = async (line: string, stdin = "") => {
    const { code, stdout, stderr } = await runInProcess({ args: [...globalFlags, ...line.split(" ")], stdin });
    return { code, stdout: Buffer.from(stdout).toString(), stderr };
  };

  return {
    client,
    endpoint: server.endpoint,
    run,
    async ctl(line: string, stdin = "") {
      const { code, stdout, stderr } = await run(line, stdin);
      assert.equal(code, 0, `${line}: ${stderr}${stdout}`);
      return stdout;
    },
    range(prefix: string) {
      const key = Buffer.from(prefix);
      return client.call(services.KV.Range, { key, rangeEnd: prefixEnd(key) });
    },
    async stop() {
      client.close();
      await server.stop();
    },
  };
}

/** Returns a YAML map of `count` numbered keys that all have one value. */
export function numberedMap(prefix: string, count: number): string {
  return Array.from({ length: count }, (_, i) => `${prefix}${String(i).padStart(4, "0")}: v\n`).join("");
}
