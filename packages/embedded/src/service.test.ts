/**
 * Example tests of a small service: one server is prepared once, and each test gets its own clone, so that all of them
 * run concurrently.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { type EtcdClient, type Lease, op } from "@etcd-ts/client";
import { EtcdServer } from "./index.ts";

/** The service under test: workers register with a lease, and at most one of them holds each job. */
class JobBoard {
  readonly #client: EtcdClient;

  constructor(client: EtcdClient) {
    this.#client = client;
  }

  /** Registers a worker. If it does not renew its lease, it is removed and its jobs are released. */
  signIn(ttlSeconds: number): Promise<Lease> {
    return this.#client.lease(ttlSeconds);
  }

  async post(job: string): Promise<void> {
    await this.#client.put(`jobs/${job}`, "");
  }

  async jobCount(): Promise<number> {
    return this.#client.count({ prefix: "jobs/" });
  }

  /** Claims a job unless another worker holds it. */
  async take(job: string, lease: Lease): Promise<boolean> {
    const key = `taken/${job}`;
    const taking = this.#client.if({ key, version: 0 }).do(op.put(key, "", { lease }));
    return (await taking.commit()).succeeded;
  }
}

describe("100 tests of a job board at the same time", { concurrency: 100 }, () => {
  const jobCount = 500;
  let prepared: EtcdServer;

  before(async () => {
    prepared = await EtcdServer.start();
    const board = new JobBoard(prepared.client());
    await Promise.all(Array.from({ length: jobCount }, (_, job) => board.post(`${job}`)));
  });

  after(() => prepared.stop());

  for (let worker = 0; worker < 100; worker++) {
    test(`in the cloned server of worker ${worker}, a job has a single owner until the owner's lease expires`, async () => {
      await using server = await prepared.clone();
      const board = new JobBoard(server.client());
      assert.equal(await board.jobCount(), jobCount);
      const first = await board.signIn(3_600);
      const second = await board.signIn(7_200);
      assert.equal(await board.take("7", first), true);
      assert.equal(await board.take("7", second), false);
      await server.advance(3_601_000);
      assert.equal(await board.take("7", second), true);
    });
  }
});
