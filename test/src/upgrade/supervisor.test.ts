/** The supervisor tolerates only the known crash of a release, whenever it happens. */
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

it("a serving member is restarted after its known crash, which is counted", async () => {
  const { member, supervisor } = await start(old);
  const crashed = member.process;
  await crashed.crash("known");

  assert.notEqual(member.process, crashed);
  assert.deepEqual(supervisor.crashes, [member]);
  await supervisor.stop(member);
});

for (const [title, build, output] of [
  ["another crash of that release is a failure", old, "other"],
  ["the same crash of another build is a failure", { root: "new" }, "known"],
] as const) {
  it(title, async () => {
    const { member, supervisor } = await start(build);
    await member.process.crash(output);

    await assert.rejects(supervisor.failed, /exited with 1/);
  });
}

it("a crash loop is a failure", async () => {
  const { member, supervisor } = await start(old);
  for (let count = 0; count < 10; count++) await member.process.crash("known");

  await assert.rejects(supervisor.failed, /crashed 10 times/);
});

it("a shutdown that ends with an error is a failure", async () => {
  const { member, supervisor } = await start(old);
  member.process.shutdownCode = 2;

  await assert.rejects(supervisor.stop(member), /exited with 2/);
});
