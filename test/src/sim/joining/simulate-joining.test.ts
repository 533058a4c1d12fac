import assert from "node:assert/strict";
import { test } from "node:test";
import type { JoiningWorld } from "./joining-world.ts";
import { simulateJoining } from "./simulate-joining.ts";

async function isNoticed(complaint: RegExp, seedError?: (world: JoiningWorld) => void): Promise<void> {
  for (let seed = 1; seed <= 40; seed++) {
    const { complaints } = await simulateJoining(seed, seedError);
    if (complaints.some((one) => complaint.test(one))) return;
  }
  assert.fail(`no seed complains of ${complaint}`);
}

test("the model passes on correct members", async () => {
  for (let seed = 1; seed <= 4; seed++) assert.deepEqual((await simulateJoining(seed)).complaints, [], `seed ${seed}`);
});

test("it notices members that bootstrap without the peers that are down", () =>
  isNoticed(/two clusters/, (world) => {
    world.optionsOf = () => {
      const urls = world.hosts.filter(({ url }) => world.network.ends.has(url)).map(({ url }) => url);
      return { ...world.options, join: { urls, bootstrapExpect: 1 } };
    };
  }));

test("it notices a leader that replaces a live member", () =>
  isNoticed(/hits a live member|loses the quorum/, (world) => {
    const started = world.started.bind(world);
    world.started = (host, member) => {
      started(host, member);
      member.events.acted.subscribe(({ action }) => {
        const other = member.membership.voters.find(({ id }) => id !== member.memberId);
        if (action === "add-learner" && other !== undefined) void member.cluster.changes.remove(other.id);
      });
    };
  }));

test("it notices a write that is acknowledged without being proposed", () =>
  isNoticed(/has lost the acknowledged write/, (world) => {
    const started = world.started.bind(world);
    world.started = (host, member) => {
      started(host, member);
      const propose = member.propose.bind(member);
      member.propose = (field, raw, done, by) =>
        field === "put" && member.isLearner ? done(undefined) : propose(field, raw, done, by);
    };
  }));
