/**
 * Tests which lost locks and watches the bystander client excuses and which it reports, with a fake clock and a
 * scripted member.
 */
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { status } from "@grpc/grpc-js";
import { BystanderLease } from "./bystander-lease.ts";
import { BystanderView, tickMs } from "./bystander-view.ts";
import { BystanderWatch } from "./bystander-watch.ts";
import type { Message } from "./etcd-client.ts";

const reported = { problems: 1, excused: 0 };
const excused = { problems: 0, excused: 1 };

/**
 * A fixture with a bystander whose lease has a TTL of 2 s, and a fake member. Every read of the lock's key returns
 * nothing, so the lock looks lost.
 */
class Scene {
  readonly view: BystanderView;
  readonly lease: BystanderLease;
  readonly stream = Object.assign(new EventEmitter(), { write: () => this.#unacknowledged++, cancel() {} });
  nowMs = 0;
  isResponding = true;
  put = async (): Promise<Message> => ({});
  #unacknowledged = 0;

  constructor(t: TestContext) {
    t.mock.method(performance, "now", () => this.nowMs);
    this.view = new BystanderView({ endpoints: [], expectsFaults: true });
    this.lease = new BystanderLease(this.view);

    const client: Message = {
      call: async (method: string) => (method === "KV.Put" ? this.put() : { ID: "7", kvs: [] }),
      stream: () => this.stream,
    };
    this.view.contacts = [{ endpoint: "member", client, health: "healthy" }];
  }

  get verdict(): typeof reported {
    return { problems: this.view.problems.length, excused: this.view.excused.length };
  }

  async run(durationMs: number): Promise<void> {
    for (let ranMs = 0; ranMs < durationMs; ranMs += tickMs) {
      this.nowMs += tickMs;
      this.view.tick();
      this.lease.tick();
      await settle();
      while (this.isResponding && this.#unacknowledged > 0) this.acknowledge();
    }
  }

  acknowledge(): void {
    this.#unacknowledged--;
    this.stream.emit("data", { ID: "7", TTL: "2" });
  }
}

describe("a lost lock", () => {
  it("a lost lock is excused after the bystander was paused for longer than the TTL", async (t) => {
    const scene = new Scene(t);
    await scene.run(1_000);
    scene.nowMs += 2_500;

    await scene.lease.checkLock();
    assert.deepEqual(scene.verdict, excused);
  });

  it("a lock that is lost within the TTL of an acknowledged renewal is reported, even after a pause", async (t) => {
    const scene = new Scene(t);
    await scene.run(1_000);
    scene.nowMs += 1_000;

    await scene.lease.checkLock();
    assert.deepEqual(scene.verdict, reported);
  });

  it("a lost lock is reported if the renewal that a pause delayed was acknowledged, and all later ones were sent on time", async (t) => {
    const scene = new Scene(t);
    await scene.run(1_000);
    scene.nowMs += 1_000;
    await scene.run(tickMs);
    scene.isResponding = false;
    await scene.run(3_000);

    await scene.lease.checkLock();
    assert.deepEqual(scene.verdict, reported);
  });

  it("a lock lost after a long pause is excused if only a renewal from before the pause has been acknowledged since", async (t) => {
    const scene = new Scene(t);
    scene.isResponding = false;
    await scene.run(600);
    scene.nowMs += 2_500;
    await scene.run(tickMs);
    scene.acknowledge();

    await scene.lease.checkLock();
    assert.deepEqual(scene.verdict, excused);
  });
});

describe("a slow put of the lock's key", () => {
  for (const name of ["NOT_FOUND", "PERMISSION_DENIED"] as const) {
    it(`a slow put of the lock's key delays no lease renewal, and its failure with ${name} is reported`, async (t) => {
      const scene = new Scene(t);
      let fail = (_: unknown) => {};
      scene.put = () => new Promise((_, reject) => (fail = reject));
      await scene.run(3_000);

      fail({ code: status[name] });
      await settle();
      assert.deepEqual(scene.verdict, reported);
      assert.equal(scene.lease.renewalCount, 5);
    });
  }
});

describe("a watch that is canceled by a compaction", () => {
  for (const [title, compactRevision, verdict] of [
    ["a canceled watch is excused if its next revision was compacted", 12, excused],
    ["a canceled watch is reported if its next revision is the oldest that remains", 11, reported],
  ] as const) {
    it(title, (t) => {
      const scene = new Scene(t);
      new BystanderWatch(scene.view, { index: 0, revision: 10 }).tick(10);

      scene.stream.emit("data", { events: [], canceled: true, compactRevision });
      assert.deepEqual(scene.verdict, verdict);
    });
  }
});

describe("the bystander's record", () => {
  it("BystanderView counts an UNAVAILABLE error as an outage, not a problem, and measures how long it was paused", (t) => {
    const scene = new Scene(t);
    scene.view.failed("put", { code: status.UNAVAILABLE });
    scene.nowMs += 1_000 + 2 * tickMs;

    assert.deepEqual(scene.view.problems, []);
    assert.equal(scene.view.outageCount, 1);
    assert.equal(scene.view.pausedMs, 1_000);
  });

  it("BystanderView excuses at most 100 losses, and reports further ones as problems", (t) => {
    const scene = new Scene(t);
    for (let count = 0; count < 101; count++) scene.view.excuse("loss");

    assert.deepEqual(scene.verdict, { problems: 1, excused: 100 });
  });
});
