import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "@etcd-ts/server/testing";
import { ProgressRounds } from "./progress-rounds.ts";

function fixture() {
  const clock = new FakeClock();
  const asked: ((revision: number) => void)[] = [];
  const rounds = new ProgressRounds({ requestProgress: (done) => void asked.push(done) }, clock);

  /** Requests progress for a stream that accepts revisions from `least` on, and returns those that it has accepted. */
  const request = (least = 0): number[] => {
    const accepted: number[] = [];
    rounds.request({ offerProgress: (revision) => revision >= least && accepted.push(revision) > 0 });
    return accepted;
  };
  return { clock, asked, request };
}

test("requests that arrive during a round share the next one, because its revision may predate them", () => {
  const { clock, asked, request } = fixture();
  const streams = [request(), request(), request()];

  asked[0]!(5);
  asked[1]!(6);
  assert.deepEqual(streams, [[5], [6], [6]]);
  assert.deepEqual([asked.length, clock.pendingTimers], [2, 0]);
});

test("a request is repeated if the member drops it, or if the stream cannot accept the revision", () => {
  const { clock, asked, request } = fixture();
  const accepted = request(7);

  clock.advance(500);
  clock.advance(20);
  asked[1]!(6);
  clock.advance(20);
  asked[2]!(7);
  assert.deepEqual(accepted, [7]);
});

test("a request that no member responds to is dropped in the end", () => {
  const { clock, request } = fixture();
  request();
  for (let step = 0; step < 60; step++) clock.advance(500);
  assert.equal(clock.pendingTimers, 0);
});
