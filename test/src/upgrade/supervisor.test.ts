/** Tests that the upgrade suite's `Supervisor` tolerates only a crash whose output matches the build's `knownCrash`. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import type { Exit, Message } from "../harness/index.ts";
import type { Build } from "./releases.ts";
import { Supervisor } from "./supervisor.ts";

const old = { root: "old", knownCrash: "known" };

class FakeProcess {
  output = "";
  shutdownCode = 0;
  #exit = (_: Exit) => {};
  readonly exited = new Promise<Exit>((resolve) => (this.#exit = resolve));

  async waitUntilHealthy(): Promise<void> {}

  kill(): void {
    this.#exit({ code: this.shutdownCode, signal: null });
  }

  crash(output: string): Promise<void> {
    this.output = output;
    this.#exit({ code: 1, signal: null });
    return settle();
  }
}

async function start(build: Build) {
  const member: Message = { name: "m1" };
  const supervisor = new Supervisor({ spawn: async (): Promise<Message> => (member.process = new FakeProcess()) });
  await supervisor.start(member, build);
  return { member, supervisor };
}

it("the supervisor restarts a member after its build's known crash, and records the crash", async () => {
  const { member, supervisor } = await start(old);
  const crashed = member.process;
  await crashed.crash("known");

  assert.notEqual(member.process, crashed);
  assert.deepEqual(supervisor.crashes, [member]);
  await supervisor.stop(member);
});

for (const [title, build, output] of [
  ["the supervisor fails on a crash other than the build's known crash", old, "other"],
  ["the supervisor fails on a crash that is known only for another build", { root: "new" }, "known"],
] as const) {
  it(title, async () => {
    const { member, supervisor } = await start(build);
    await member.process.crash(output);

    await assert.rejects(supervisor.failed, /exited with 1/);
  });
}

it("the supervisor fails when a member hits its known crash 10 times", async () => {
  const { member, supervisor } = await start(old);
  for (let count = 0; count < 10; count++) await member.process.crash("known");

  await assert.rejects(supervisor.failed, /crashed 10 times/);
});

it("Supervisor.stop() rejects if the member exits with a non-zero code", async () => {
  const { member, supervisor } = await start(old);
  member.process.shutdownCode = 2;

  await assert.rejects(supervisor.stop(member), /exited with 2/);
});
