import assert from "node:assert/strict";
import { test } from "node:test";
import { doctorpb } from "@etcd-ts/proto";
import { diagnose } from "./diagnose.ts";

/** Diagnoses one member for each argument. `undefined` stands for a release that does not report what it trusts. */
function examine(...ports: (Partial<doctorpb.Trust> | undefined)[]) {
  const members = ports.map((port, at) => {
    const trust = port === undefined ? [] : [doctorpb.Trust.create({ port: "client", caCount: 1, ...port })];
    const report = doctorpb.MemberReport.create({ leaderId: 1n, isCurrent: true, trust });
    const identity = { id: BigInt(at + 1), name: `m${at + 1}`, peerUrls: ["https://a:2380"] };
    return doctorpb.ExaminedMember.create({ ...identity, report, clock: { minMs: 0, maxMs: 0 } });
  });
  return diagnose({ members, startedMs: 0, finishedMs: 0 });
}

const revoking = { revocationCount: 1, revocationDigest: "aa" };

test("members that enforce the same revocations are ok", () => {
  assert.equal(examine(revoking, revoking, revoking).status, "ok");
});

for (const [title, port, message] of [
  ["lacks a revocation", {}, /revocations on the client port differ: 1 on m1, m2 .*; 0 on m3/],
  ["has another revocation", { ...revoking, revocationDigest: "bb" }, /differ: 1 on m1, m2 .*; 1 on m3/],
  ["trusts a further CA", { ...revoking, caCount: 2, caDigest: "cc" }, /CAs on the client port differ: .*; 2 on m3/],
  ["cannot load its list", { ...revoking, crlError: "EACCES" }, /--client-crl-file of m3 cannot be loaded.*EACCES/],
  ["was given an older list", { ...revoking, missingFromCrl: 1 }, /--client-crl-file of m3 is outdated/],
  ["cannot store its revocations", { ...revoking, memoryError: "EROFS" }, /m3 cannot store.*EROFS/],
] as const) {
  test(`a member that ${title} is named in a warning`, () => {
    const { status, findings } = examine(revoking, revoking, port);
    assert.equal(status, "warning");
    assert.match(findings.map((finding) => finding.message).join(), message);
  });
}

test("a member that cannot report its revocations is unchecked if other members have some", () => {
  assert.equal(examine({}, {}, undefined).status, "ok");

  const { status, unchecked } = examine(revoking, revoking, undefined);
  assert.deepEqual([status, unchecked], ["unknown", [{ check: "certificates", members: ["m3"] }]]);
});
