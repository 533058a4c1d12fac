import assert from "node:assert/strict";
import { test } from "node:test";
import { FailureDetector, type ProbeResult } from "./failure-detector.ts";

/**
 * Runs a script, and returns the first letter of each step's action. `.` is a step while one old call waits, `,` a step
 * while only a new call waits, and `+` progress. `own:RESULT` and `NAME:RESULT` are outcomes of probes.
 */
function run(script: string, detector = new FailureDetector<string>()): string {
  let actions = "";
  for (const [event, member, result] of script.matchAll(/(\w+):(\w+)|[.,+]/g)) {
    if (member === "own") detector.reportOwn(result as ProbeResult);
    else if (member !== undefined) detector.reportOther(member, result as ProbeResult);
    else if (event === "+") detector.reset();
    else actions += detector.step(event === "." ? 1_000 : 1)[0];
  }
  return actions;
}

const cases: [title: string, script: string, actions: string][] = [
  ["the age of a call is no evidence while there is progress", ".+.+.+.+.", "nnnnn"],
  ["quick calls that need no quorum cause no probe", ",,,,,", "nnnnn"],
  ["a completed probe ends the suspicion", ".. own:completed .", "npn"],
  ["a member that throttles is not left", ".... b:completed own:throttled ..", "nppcnp"],
  ["calls move, once, when another member completes a later probe", ".... b:completed ....", "nppcpmpp"],
  ["calls stay if the member completes its probe just after another", ".... b:completed . own:completed .", "nppcpn"],
  ["a member without a leader is compared at once", ".. own:noLeader . b:completed ..", "npcpm"],
  ["calls stay while no member has a leader", ".. own:noLeader . b:noLeader ...", "npcccc"],
  ["a frozen member is left even for one without a leader", ".... b:noLeader ..", "nppcpm"],
  ["calls do not move to a member that fails or throttles", ".... b:failed c:throttled ...", "nppcccc"],
  ["a late result does not count against a good member", "b:completed .....", "nppcc"],
  ["a suspicion outlasts the call that caused it", "..,,", "nppc"],
  ["in a long outage, probes are repeated once a second", ".".repeat(20), "nppcccccccccnnncnnnc"],
];

for (const [title, script, actions] of cases) test(title, () => assert.equal(run(script), actions));

test("calls move to the first member with a quorum, and progress makes a bad connection good", () => {
  const detector = new FailureDetector<string>();
  run(".... b:noLeader c:completed d:completed ..", detector);
  assert.deepEqual([detector.state, detector.best], ["bad", "c"]);

  run("+", detector);
  assert.equal(detector.state, "good");
});
