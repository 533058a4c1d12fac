/** Tests that `--skip` cannot hide a cluster that commits no write, or a fault that a remaining check covers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { doctorpb } from "@etcd-ts/proto";
import type { EndpointResult } from "./cluster-view.ts";
import { diagnoseEndpoints } from "./diagnose.ts";
import { type CheckName, checkNames } from "./finding.ts";

type Member = doctorpb.ExaminedMember;

function member(id: number, report: Partial<doctorpb.MemberReport> = {}): Member {
  return doctorpb.ExaminedMember.create({
    id: BigInt(id),
    name: `m${id}`,
    peerUrls: [`http://m${id}:2380`],
    clientUrls: [`http://m${id}:2379`],
    report: doctorpb.MemberReport.create({ leaderId: 1n, isCurrent: true, ...report }),
    clock: { minMs: 0, maxMs: 0 },
  });
}

/** Returns the result at the endpoint of the first of `members`. */
function resultOf(members: Member[], commitError = "", isPaused = false): EndpointResult {
  const { id, name } = members[0]!;
  const examination = { members, finishedMs: 0, commit: { error: commitError, isPaused } };
  return { endpoint: `${name}:2379`, memberId: id, examination };
}

function* everySubsetOfChecks(): Iterable<CheckName[]> {
  for (let bits = 0; bits < 2 ** checkNames.length; bits++) yield checkNames.filter((_, at) => bits & (1 << at));
}

const unreachable = (id: number): Member => ({ ...member(id), report: undefined, error: "refused" });
const healthy = [member(1), member(2), member(3)];
const leaderless = { leaderId: 0n, isCurrent: false };
const refusing = { problems: [doctorpb.Problem.create({ message: "the audit log is full", isCritical: true })] };
const waiting = doctorpb.Problem.create({ message: "it was removed" });

const outages = {
  "the quorum is lost": resultOf([member(1, leaderless), unreachable(2), unreachable(3)], "no leader"),
  "the member is cut off from its leader": resultOf([member(3, leaderless), member(1), member(2)], "no leader"),
  "the disks hang": resultOf(healthy, "no commit within 3 s"),
  "writes are paused": resultOf(healthy, "writes are paused", true),
  "the journal is down": resultOf([{ ...member(1), peerUrls: [] }], "no commit within 3 s"),
  "the CORRUPT alarm is active": resultOf([member(1, { alarms: [{ name: "CORRUPT", memberId: 1n }] })]),
  "every running voter rejects requests": resultOf([member(1, refusing), member(2, refusing), unreachable(3)]),
};

for (const [outage, result] of Object.entries(outages)) {
  test(`the status is critical with any skipped checks if ${outage}`, () => {
    for (const skipped of everySubsetOfChecks())
      assert.equal(diagnoseEndpoints([result], { skipped }).status, "critical", `--skip ${skipped}`);
  });
}

test("the status is unknown if no endpoint could test a commit, even if the quorum check is skipped", () => {
  const result = { endpoint: "m1:2379", memberId: 1n, examination: { members: healthy, finishedMs: 0 } };
  assert.equal(diagnoseEndpoints([result], { skipped: ["quorum"] }).status, "unknown");
});

test("a skipped check reports nothing while writes commit", () => {
  const faults: [CheckName, Member[]][] = [
    ["quorum", [member(1), member(2)]],
    ["members", [member(1), member(2), unreachable(3)]],
    ["members", [member(1), member(2), member(3, refusing)]],
    ["alarms", [member(1, { alarms: [{ name: "NOSPACE", memberId: 1n }] })]],
    ["fsync", [member(1, { fsyncMs: 500 })]],
  ];

  for (const [check, members] of faults) {
    assert.equal(diagnoseEndpoints([resultOf(members)]).findings[0]?.check, check);
    assert.equal(diagnoseEndpoints([resultOf(members)], { skipped: [check] }).status, "ok");
  }
});

test("an endpoint that does not respond is reported once, by the endpoints check if its member's check is skipped", () => {
  const closed = { endpoint: "m4:2379", error: "refused" };
  const faults: [CheckName, Member, EndpointResult][] = [
    ["members", unreachable(4), closed],
    ["members", { ...unreachable(4), waiting }, { ...closed, waiting }],
    ["learners", { ...unreachable(4), isLearner: true }, closed],
  ];

  for (const [check, owner, result] of faults) {
    const checksWith = (skipped: CheckName[]) =>
      diagnoseEndpoints([resultOf([...healthy, owner]), result], { skipped }).findings.map((finding) => finding.check);
    assert.deepEqual(checksWith([]), [check]);
    assert.deepEqual(checksWith([check]), ["endpoints"]);
  }
});

test("a learner that waits for an operator is reported by the learners check if the members check is skipped", () => {
  const result = resultOf([...healthy, { ...unreachable(4), isLearner: true, waiting }]);
  const { findings } = diagnoseEndpoints([result], { skipped: ["members"] });

  assert.deepEqual(
    findings.map(({ check, message }) => `${check}: ${message}`),
    ["learners: m4 waits for an operator: it was removed"],
  );
});
