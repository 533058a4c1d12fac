import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { etcdError } from "@etcd-ts/proto";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { type AutoCompactionPolicy, AutoCompactor } from "./auto-compactor.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

/**
 * Starts an AutoCompactor whose store gains one revision per minute. `compacted` records each compaction's minute and
 * revision.
 */
function scripted(policy: AutoCompactionPolicy) {
  const clock = new FakeClock();
  const state = { isLeader: true, error: undefined as Error | undefined, frozenAt: undefined as number | undefined };
  const compacted: [minute: number, revision: number][] = [];
  const minutes = () => Math.round(clock.nowMs() / minuteMs);
  const compactor = new AutoCompactor(
    {
      clock,
      log: silentLogger,
      currentRevision: () => state.frozenAt ?? 1 + minutes(),
      isLeader: () => state.isLeader,
      compact: (revision, done) => {
        compacted.push([minutes(), revision]);
        done(state.error);
      },
    },
    policy,
  );
  compactor.start();
  return { clock, state, compacted, compactor };
}

describe("AutoCompactor in periodic mode", () => {
  it("with a retention of one hour, the compactor compacts hourly, up to the revision that was current 1.1 hours earlier", () => {
    const { clock, compacted } = scripted({ mode: "periodic", retentionMs: hourMs });
    clock.advance(3 * hourMs);
    assert.deepEqual(compacted, [
      [60, 1],
      [120, 55],
      [180, 115],
    ]);
  });

  it("with a retention of five hours, the first compaction comes after five hours, and later ones follow hourly", () => {
    const { clock, compacted } = scripted({ mode: "periodic", retentionMs: 5 * hourMs });
    clock.advance(7 * hourMs);
    assert.deepEqual(compacted, [
      [300, 1],
      [360, 55],
      [420, 115],
    ]);
  });

  it("with a retention of ten minutes, the compactor compacts every ten minutes", () => {
    const { clock, compacted } = scripted({ mode: "periodic", retentionMs: 10 * minuteMs });
    clock.advance(30 * minuteMs);
    assert.deepEqual(compacted, [
      [10, 1],
      [20, 10],
      [30, 20],
    ]);
  });

  it("a follower does not compact but keeps sampling revisions, so that it can compact without delay once it becomes leader", () => {
    const { clock, state, compacted } = scripted({ mode: "periodic", retentionMs: hourMs });
    state.isLeader = false;
    clock.advance(3 * hourMs - minuteMs);
    assert.deepEqual(compacted, []);
    state.isLeader = true;
    clock.advance(minuteMs);
    assert.deepEqual(compacted, [[180, 115]]);
  });

  it("a failed compaction is retried after a tenth of the period", () => {
    const { clock, state, compacted } = scripted({ mode: "periodic", retentionMs: hourMs });
    state.error = etcdError("timeout");
    clock.advance(hourMs);
    state.error = undefined;
    clock.advance(6 * minuteMs);
    assert.deepEqual(compacted, [
      [60, 1],
      [66, 1],
    ]);
  });

  it("a compaction that fails because the revision is already compacted is not retried", () => {
    const { clock, state, compacted } = scripted({ mode: "periodic", retentionMs: hourMs });
    state.error = etcdError("compacted");
    clock.advance(2 * hourMs - minuteMs);
    assert.deepEqual(compacted, [[60, 1]]);
  });

  it("the compactor does not compact the same revision again while nothing is written", () => {
    const { clock, state, compacted } = scripted({ mode: "periodic", retentionMs: hourMs });
    state.frozenAt = 7;
    clock.advance(hourMs);
    const first = compacted.length;
    clock.advance(hourMs);
    state.frozenAt = 7;
    const second = compacted.length;
    clock.advance(10 * hourMs);
    assert.equal(first, 1);
    assert.equal(second, 2);
    assert.deepEqual(compacted.slice(1), [[120, 7]]);
  });

  it("the compactor does not compact after stop()", () => {
    const { clock, compacted, compactor } = scripted({ mode: "periodic", retentionMs: hourMs });
    compactor.stop();
    clock.advance(10 * hourMs);
    assert.deepEqual(compacted, []);
  });
});

describe("AutoCompactor in revision mode", () => {
  it("every five minutes, the compactor compacts all but the configured number of newest revisions", () => {
    const { clock, compacted } = scripted({ mode: "revision", retentionRevisions: 8 });
    clock.advance(16 * minuteMs);
    assert.deepEqual(compacted, [
      [10, 3],
      [15, 8],
    ]);
  });

  it("the compactor proposes a compaction of the same revision again only if the first one failed", () => {
    const { clock, state, compacted } = scripted({ mode: "revision", retentionRevisions: 8 });
    state.frozenAt = 100;
    state.error = etcdError("timeout");
    clock.advance(5 * minuteMs);
    state.error = undefined;
    clock.advance(20 * minuteMs);
    assert.deepEqual(compacted, [
      [5, 92],
      [10, 92],
    ]);
  });

  it("the compactor does not compact while another member is the leader", () => {
    const { clock, state, compacted } = scripted({ mode: "revision", retentionRevisions: 1 });
    state.isLeader = false;
    clock.advance(hourMs);
    assert.deepEqual(compacted, []);
  });
});

describe("AutoCompactor with auto compaction off", () => {
  it("the compactor never compacts if its mode is off", () => {
    const { clock, compacted } = scripted({ mode: "off" });
    clock.advance(100 * hourMs);
    assert.deepEqual(compacted, []);
  });
});

describe("AutoCompactor with nothing to compact", () => {
  it("a compactor that is off sets no timer, and can be stopped", () => {
    const { clock, compactor } = scripted({ mode: "off" });
    assert.equal(clock.pendingTimers, 0);
    compactor.stop();
  });

  it("a store with exactly the retained revisions is not compacted", () => {
    const { clock, state, compacted } = scripted({ mode: "revision", retentionRevisions: 8 });
    for (const revision of [9, 8]) {
      state.frozenAt = revision;
      clock.advance(5 * minuteMs);
    }
    assert.deepEqual(compacted, [[5, 1]]);
  });
});
