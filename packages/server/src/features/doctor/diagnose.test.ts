/**
 * Tests the diagnosis of situations that are hard to produce with real processes. See also
 * `test/src/features/cluster/doctor.test.ts`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { backuppb, doctorpb, witnesspb } from "@etcd-ts/proto";
import fc from "fast-check";
import { plainAccess } from "./advice.ts";
import { diagnose, diagnoseEndpoints } from "./diagnose.ts";
import { quarantineOf, waitingProblem } from "./waiting-problem.ts";

type Member = doctorpb.ExaminedMember;

function member(id: number, report: Partial<doctorpb.MemberReport> = {}, rest: Partial<Member> = {}): Member {
  return doctorpb.ExaminedMember.create({
    id: BigInt(id),
    name: `m${id}`,
    peerUrls: [`http://m${id}:2380`],
    clientUrls: [`http://m${id}:2379`],
    report: doctorpb.MemberReport.create({ leaderId: 1n, isCurrent: true, ...report }),
    clock: { minMs: 0, maxMs: 0 },
    ...rest,
  });
}

const examine = (...members: Member[]) => diagnose({ members, startedMs: 0, finishedMs: 0 });
const link = (id: number, rest: Partial<doctorpb.PeerLink>) => ({
  links: [doctorpb.PeerLink.create({ id: BigInt(id), isConnected: true, ...rest })],
});

test("a cluster survives the failures that it is reported to tolerate, and is ok only if every member is healthy", () => {
  const states = fc.array(fc.constantFrom("sound", "sound", "down", "lagging", "learner"), {
    minLength: 1,
    maxLength: 7,
  });
  fc.assert(
    fc.property(states, (all) => {
      const members = all.map((state, at) =>
        state === "down"
          ? member(at + 1, {}, { report: undefined, error: "refused" })
          : member(at + 1, { isCurrent: state !== "lagging" }, { isLearner: state === "learner" }),
      );
      const { status, failuresTolerated } = examine(...members);
      const sound = all.filter((state) => state === "sound").length;
      const voters = all.filter((state) => state !== "learner").length;
      assert.ok(failuresTolerated === 0 || 2 * (sound - failuresTolerated) > voters);
      assert.ok(2 * (sound - failuresTolerated - 1) <= voters);
      assert.equal(status === "ok", sound === all.length && sound !== 2);
    }),
  );
});

test("a cluster whose two followers cannot reach each other tolerates no failure, because they cannot elect a leader", () => {
  const { failuresTolerated, findings } = examine(member(1), member(2, link(3, { isConnected: false })), member(3));
  assert.equal(failuresTolerated, 0);
  assert.match(findings[0]!.message, /^m2 has no peer connection to m3/);
});

test("a member that sends no report is listed as unchecked, and is diagnosed as lagging from the leader's report", () => {
  const foreign = member(3, {}, { report: undefined, clock: undefined });
  const { status, unchecked } = examine(member(1), member(2), foreign);
  assert.equal(status, "unknown");
  assert.deepEqual(
    unchecked.map(({ check }) => check),
    ["space", "backup", "certificates", "settings", "clock", "fsync"],
  );
  const { findings } = examine(member(1, link(3, { missingEntries: 7 })), member(2), foreign);
  assert.match(findings[0]!.message, /^m3 is lagging by 7 log entries/);
});

test("the status is critical if the only voter is down, even if a learner still reports it as leader", () => {
  const learner = member(2, { unchecked: ["settings"] }, { isLearner: true });
  assert.equal(examine(member(1, {}, { report: undefined, error: "refused" }), learner).status, "critical");
});

test("network latency is not mistaken for clock skew", () => {
  const withClock = (minMs: number, maxMs: number) =>
    examine(member(1), member(2), member(3, {}, { clock: { minMs, maxMs } })).status;
  assert.deepEqual(
    [withClock(-4_000, 4_000), withClock(1_001, 1_002), withClock(-1_002, -1_001)],
    ["ok", "warning", "warning"],
  );
});

test("a backup that is behind or has no snapshot is a finding, even if the backup status reports no error", () => {
  const point = { revision: 1, timeMs: 1 };
  const messageOf = (status: Partial<backuppb.BackupStatusResponse>, backupIntervalMs = 1_000) => {
    const backup = backuppb.BackupStatusResponse.create({ url: "s3://b", uploading: true, ...status });
    return examine(member(1, { backup, backupIntervalMs })).findings[0]?.message;
  };
  assert.match(messageOf({})!, /no restorable snapshot/);
  assert.match(messageOf({ newestRestorable: point, lagMs: 120_000 })!, /last 2m0s cannot be restored/);
  assert.equal(messageOf({ newestRestorable: point, lagMs: 120_000 }, 300_000), undefined);
});

test("a URL supplied by a member is quoted as one word in a suggested command", () => {
  const down = member(3, {}, { report: undefined, error: "refused", clientUrls: ["http://a/$(id)'"] });
  const [command] = examine(member(1), member(2), down).findings[0]!.commands;
  assert.equal(command, `etcdctl --endpoints 'http://a/$(id)'\\''' endpoint status`);
});

test("a witness increases the number of tolerated failures only while it is ready", () => {
  const witness = (fields: Partial<witnesspb.WitnessReport> = {}) => ({
    witness: witnesspb.WitnessReport.create({ id: "7", isCounted: true, ...fields }),
  });
  const down = (id: number) => member(id, {}, { report: undefined, error: "refused" });
  const leader = member(1, witness({ isReleased: true }));
  const follower = member(2, witness());
  const outcomeOf = (...members: Member[]) => {
    const { status, failuresTolerated, findings } = examine(...members);
    return [status, failuresTolerated, ...findings.map(({ check }) => check)];
  };
  assert.deepEqual(outcomeOf(leader, follower), ["ok", 1]);
  assert.deepEqual(outcomeOf(leader, member(2, witness({ problem: "refused" }))), ["warning", 0, "witness"]);
  assert.deepEqual(outcomeOf(member(1, witness()), follower), ["warning", 0, "witness"]);
  assert.deepEqual(outcomeOf(member(1, witness({ isDegraded: true })), down(2)), ["critical", 0, "witness", "members"]);
  assert.deepEqual(outcomeOf(leader, follower, member(3, witness()), down(4)), ["warning", 1, "members"]);
});

const unreachable = (id: number) => member(id, {}, { report: undefined, error: "refused" });
const healthy = [member(1), member(2), member(3)];

/** Returns the `EndpointResult` of member `id`, whose examination lists `members`. */
function resultAt(id: number, members: Member[], commitError = "") {
  const examination = { members, finishedMs: 0, commit: { error: commitError, isPaused: false } };
  return { endpoint: `given${id}:2379`, clusterId: 1n, memberId: BigInt(id), examination };
}

test("endpoints that do not respond are reported and count as failures, although their members are running", () => {
  const blocked = [2, 3].map((id) => ({ endpoint: `m${id}:2379`, error: "reset" }));
  const { status, failuresTolerated, findings } = diagnoseEndpoints([resultAt(1, healthy), ...blocked]);

  assert.deepEqual([status, failuresTolerated, findings.length], ["warning", 0, 2]);
  assert.match(findings[0]!.message, /m2:2379 does not respond \(reset\), although m2 runs/);
});

test("two leaders, or two copies of a member, are critical even if the quorum check is skipped, and the advice is only to inspect and save data", () => {
  const majority = [unreachable(1), member(2, { leaderId: 2n }), member(3, { leaderId: 2n })];
  const copies = [1n, 2n].map((runId) => resultAt(Number(runId), [member(1, { runId }), member(2)]));

  for (const results of [[resultAt(1, [member(1)]), resultAt(2, majority)], copies]) {
    const { status, findings } = diagnoseEndpoints(results, { skipped: ["quorum"] });
    const kinds = findings.flatMap(({ advice }) => advice.map(({ action }) => action.kind));
    assert.deepEqual([status, ...kinds], ["critical", "inspect", "saveSnapshot", "saveSnapshot"]);
  }
});

test("an endpoint on the minority side of a partition causes no quorum finding, and advised commands use the majority's endpoint", () => {
  const minority = resultAt(
    3,
    [unreachable(1), unreachable(2), member(3, { isCurrent: false, leaderId: 0n })],
    "no leader",
  );
  const alarms = [{ name: "NOSPACE", memberId: 1n }];
  const majority = resultAt(1, [member(1, { alarms, revision: 9 }), member(2), unreachable(3)]);

  const { findings } = diagnoseEndpoints([minority, majority]);
  assert.ok(findings.every(({ check, commands }) => check !== "quorum" && !commands.join().includes("member remove")));
  assert.match(findings[0]!.commands[0]!, /^etcdctl --endpoints given1:2379 compact 9 /);
  assert.match(findings[0]!.advice[0]!.loses, /history before revision 9/);
});

test("the doctor's overall status is unknown if no endpoint could test whether the cluster commits entries", () => {
  const examination = { members: healthy, finishedMs: 0 };
  assert.equal(diagnoseEndpoints([{ endpoint: "m1", memberId: 1n, examination }]).status, "unknown");
});

test("quorum recovery is advised only after saving the data and a dry run, and not if another member holds the witness or a majority is running", () => {
  const leaderless = { isCurrent: false, leaderId: 0n, dataDir: "/var/my etcd" };
  const adviceFor = (members: Member[], access = plainAccess) =>
    diagnoseEndpoints([resultAt(1, members, "no leader")], { access }).findings[0]!.advice;
  const kindsFor = (members: Member[]) => adviceFor(members).map(({ action }) => action.kind);

  const alone = [member(1, leaderless), unreachable(2), unreachable(3)];
  assert.deepEqual(kindsFor(alone), ["saveSnapshot", "planRecovery", "recoverQuorum"]);
  assert.match(
    adviceFor(alone)[2]!.command,
    /^etcdutl recover --data-dir '\/var\/my etcd' --keep this {2}# on m1, only if/,
  );
  assert.equal(adviceFor(alone, { ...plainAccess, usesPassword: true })[0]!.action.kind, "archiveData");

  const witness = witnesspb.WitnessReport.create({ id: "7", holder: "2" });
  assert.deepEqual(kindsFor([member(1, { ...leaderless, witness }), unreachable(2)]), ["saveSnapshot", "planRecovery"]);
  assert.deepEqual(kindsFor([member(1, leaderless), member(2, leaderless), unreachable(3)]), ["saveSnapshot"]);

  const besideEmptiedHolder = [member(1, { ...leaderless, witness }), member(2, leaderless)];
  assert.deepEqual(kindsFor(besideEmptiedHolder), ["saveSnapshot", "planRecovery"]);
});

test("a quarantined server causes one finding, with a recovery command and a data loss warning, whichever endpoints report it", () => {
  const waiting = doctorpb.Problem.create({ message: "it is a copy", command: "etcdutl rejoin", loses: "its data" });
  const endpoint = { endpoint: "m3:2379", error: "closed", waiting };
  const peer = resultAt(1, [member(1), member(2), { ...unreachable(3), waiting }]);

  for (const results of [[endpoint], [peer], [peer, endpoint]]) {
    const { findings } = diagnoseEndpoints(results);
    assert.equal(findings.length, 1);
    assert.match(findings[0]!.message, /^m3.* waits for an operator: it is a copy/);
    assert.match(findings[0]!.commands[0]!, /^etcdutl rejoin {2}# on m3.*, only if you accept the loss/);
  }
});

test("two members that wait for the same reason are both reported, if a peer has seen only one", () => {
  const waiting = doctorpb.Problem.create({ message: "fenced", command: "etcdutl rejoin", loses: "its data" });
  const peer = resultAt(1, [member(1), { ...unreachable(2), waiting }, unreachable(3)]);

  const { findings } = diagnoseEndpoints([peer, { endpoint: "m3:2379", error: "closed", waiting }]);
  assert.equal(findings.filter(({ message }) => message.includes("waits for an operator")).length, 2);
});

test("the command that verifies a failing backup has the options of its URL, and its timeline", () => {
  const backup = backuppb.BackupStatusResponse.create({ url: "s3://b", timeline: "1/2", error: "it has forked" });
  const [finding] = examine(member(1, { backup, backupUrl: "s3://b?endpoint=http://h" })).findings;
  assert.match(finding!.commands[1]!, /^etcdutl snapshot verify 's3:\/\/b\?endpoint=http:\/\/h' --timeline 1\/2 /);
});

/** Returns a member of a cluster that began empty beside its backup. */
function begunEmpty(id: number, report: Partial<doctorpb.MemberReport> = { dataDir: "/data" }): Member {
  const error = `Restore the data: "etcdutl snapshot restore 's3://b?host=${id}' --timeline 1/2 --data-dir NEW-DIR".`;
  const remedy = { restoreTimeline: "1/2", restoreEnd: "revision 7 (2026-01-31T09:30:00.000Z)" };
  const backup = backuppb.BackupStatusResponse.create({ url: "s3://b", timeline: "1/3", error, ...remedy });
  return member(id, { backup, ...report });
}

test("a cluster that began empty beside its backup has one finding, with one timeline and a command for each host", () => {
  const { summary, findings } = examine(...[1, 2, 3].map((id) => begunEmpty(id)));
  assert.match(summary, /^The cluster began empty, but its backup has data\. /);
  assert.equal(findings.length, 1);

  const { message, commands } = findings[0]!;
  assert.match(message, /^The backup fails on m1, m2, m3: .*timeline 1\/2 has data up to revision 7 \(\S+Z\)\. /);
  assert.doesNotMatch(message, /etcdutl/);
  assert.deepEqual(
    commands.slice(1).map((command) => /--keep cluster {2}# on (m\d)/.exec(command)?.[1]),
    ["m2", "m3"],
  );
  assert.match(commands[0]!, /^etcdutl recover --data-dir \/data --keep backup --timeline 1\/2 {2}# on m1/);
});

test("a cluster that began empty keeps the member's own advice, if no member reports its data directory", () => {
  assert.match(examine(begunEmpty(1, {})).findings[0]!.message, /etcdutl snapshot restore/);
});

test("pods that began empty are told to restore with the chart, because they cannot be stopped", () => {
  const { message, commands } = examine(begunEmpty(1, { dataDir: "/data", podNamespace: "prod" })).findings[0]!;
  assert.match(message, /restore\.url.*--timeline=1\/2/);
  assert.deepEqual(commands, []);
});

test("a surviving pod is told to recover through its trigger file, because etcdutl needs a stopped member", () => {
  const pod = { isCurrent: false, leaderId: 0n, dataDir: "/data", podNamespace: "prod", revision: 7 };
  const commandsFor = (report: Partial<doctorpb.MemberReport>) => {
    const members = [member(1, { ...pod, ...report }), unreachable(2), unreachable(3)];
    return diagnoseEndpoints([resultAt(1, members, "no leader")]).findings[0]!.commands.slice(1);
  };

  const command = "kubectl -n prod exec pod/m1 -- sh -c 'echo this > /data/recover-quorum && kill 1'";
  assert.deepEqual(commandsFor({}), [`${command}  # only if m2, m3 will never return`]);

  const [listing, recovery] = commandsFor({ backupUrl: "s3://b" });
  assert.equal(listing, "kubectl -n prod exec pod/m1 -- etcdutl snapshot list s3://b");
  assert.match(recovery!, /kill 1' {2}# only if the previous command shows no revision after 7, and m2/);

  assert.deepEqual(commandsFor({ witness: witnesspb.WitnessReport.create({ id: "7", holder: "2" }) }), []);
});

test("a backup without a default timeline is named in the summary, and set-default is among the commands", () => {
  const error = `the archive holds more than one history. If this timeline is production's, run "..."`;
  const backup = backuppb.BackupStatusResponse.create({ url: "s3://b", timeline: "1/2", error, needsChoice: true });
  const { summary, findings } = examine(member(1, { backup }));

  assert.match(summary, /^The backup fails\. /);
  assert.match(findings[0]!.commands.at(-1)!, /^etcdutl snapshot set-default s3:\/\/b --timeline 1\/2 .*only if/);
});

test("after the loss of the quorum, the backup is called paused, with the member's error and a command to verify it", () => {
  const backup = backuppb.BackupStatusResponse.create({ url: "s3://b", timeline: "1/2", error: "not compared yet" });
  const survivor = member(1, { backup, isCurrent: false, leaderId: 0n });
  const { summary, findings } = examine(survivor, unreachable(2), unreachable(3));
  const { message, commands } = findings.find(({ check }) => check === "backup")!;

  assert.match(summary, /The backup is paused\./);
  assert.match(message, /^The backup is paused on m1 \(no leader.*: not compared yet$/);
  assert.match(commands[1]!, /^etcdutl snapshot verify /);
});

test("a member's name cannot inject shell code through the comment of a suggested command", () => {
  const { commands } = examine(member(1), member(2), { ...unreachable(3), name: "x\n$(id);" }).findings[0]!;
  assert.match(commands[1]!, /member remove 3 {2}# [\w ]+$/);
});

test("a learner that has caught up causes a warning unless the number of voters has reached --target-voters", () => {
  const learner = member(4, {}, { isLearner: true });
  const statusAt = (targetVoters: number) => examine(member(1, { targetVoters }), member(2), member(3), learner).status;
  assert.deepEqual([0, 3, 5].map(statusAt), ["warning", "ok", "warning"]);
});

test("the status is critical if a server that waits for an operator may have writes that the cluster lacks, and a warning otherwise", () => {
  const statusOf = (loses: string) => {
    const waiting = waitingProblem({ code: "c", reason: "r", command: "etcdutl rejoin", loses });
    return diagnoseEndpoints([resultAt(1, [member(1)]), { endpoint: "m2:2379", error: "closed", waiting }]).status;
  };
  assert.deepEqual(["its writes", ""].map(statusOf), ["critical", "warning"]);
});

test("a server that waits with another history is critical, even if its command loses nothing", () => {
  const severityOf = (code: string) => {
    const waiting = waitingProblem({ code, reason: "r", command: "etcdutl recover-quorum --dry-run", loses: "" });
    return examine(member(1), member(2), { ...unreachable(3), waiting }).status;
  };

  for (const code of ["generation", "fenced", "abandoned", "diverged"]) assert.equal(severityOf(code), "critical");
  for (const code of ["removed", "copy", "reverted"]) assert.equal(severityOf(code), "warning");
});

/** Returns the result at the endpoint of a quarantined server, which suggests to rejoin if `loses` is not empty. */
function quarantinedAt(endpoint: string, { code, loses }: { code: string; loses: string }) {
  const command = loses === "" ? "etcdutl recover-quorum --dry-run" : "etcdutl rejoin";
  const report = { code, reason: "r", command, loses, directories: { dataDir: "/my data", walDir: "/wal" } };
  return { endpoint, error: "closed", waiting: waitingProblem(report), quarantine: quarantineOf(report) };
}

test("the advice for a waiting member saves its history first, and prints only the suggested choice as a command", () => {
  const histories = [{ hosts: ["m4"], revision: 7, isServing: false, lastWriteMs: 0 }];
  const diagnosisOf = (code: string, command: string) => {
    const isAlone = code === "diverged";
    const choices = ["cluster", "this"].map((keep) => ({ keep, loses: "writes", condition: "", isAlone }));
    const directories = { dataDir: "/d", walDir: "" };
    const report = { code, reason: "r", command, loses: "", directories, comparison: { histories, choices } };
    const result = { endpoint: "m4:2379", error: "closed", waiting: waitingProblem(report) };
    return diagnoseEndpoints([resultAt(1, healthy), { ...result, quarantine: quarantineOf(report) }]);
  };
  const kindsFor = (code: string, flags: string) => {
    const { advice, alternatives = [] } = diagnosisOf(code, `etcdutl recover --data-dir /d${flags}`).findings[0]!;
    return [advice, alternatives].map((steps) => steps.map(({ action }) => action.kind).join());
  };

  assert.deepEqual(kindsFor("fenced", " --keep cluster"), ["exportData,reported", "keepData"]);
  assert.deepEqual(kindsFor("diverged", ""), ["exportData,reported", "rejoin,overruleRecovery"]);
  assert.deepEqual(kindsFor("reverted", " --keep cluster"), ["reported", "keepData"]);
  assert.deepEqual(
    diagnosisOf("fenced", "").histories?.map(({ hosts }) => hosts.join()),
    ["m4", "m1,m2,m3"],
  );
});

test("if all endpoints wait with their own history, the only commands export each one to its own file", () => {
  const results = ["a:2379", "b:2379"].map((endpoint) => quarantinedAt(endpoint, { code: "fenced", loses: "writes" }));
  const commands = diagnoseEndpoints(results).findings.flatMap((finding) => finding.commands);

  assert.equal(commands.length, 2);
  assert.match(commands[0]!, /^etcdutl export --data-dir '\/my data' --wal-dir \/wal --snapshot history-a-2379\$/);
  assert.match(commands[1]!, /--snapshot history-b-2379\$/);
});

test("the finding for an endpoint that no member advertises suggests --join with the members' peer URLs", () => {
  const { findings } = diagnoseEndpoints([resultAt(1, [member(1)]), { endpoint: "new:2379", error: "refused" }]);
  assert.match(findings[0]!.message, /no member advertises it.*--join http:\/\/m1:2380\.$/);
});

test("if several endpoints all wait for an operator, the advice is to recover one member, not etcdutl rejoin on each", () => {
  const waiting = doctorpb.Problem.create({ message: "a rival recovery", command: "etcdutl rejoin", loses: "writes" });
  const results = ["a:2379", "b:2379"].map((endpoint) => ({ endpoint, error: "connection refused", waiting }));

  const { summary, findings } = diagnoseEndpoints(results);
  assert.match(summary, /recover --keep this on the member whose timeline you keep/);
  assert.deepEqual(
    findings.map(({ commands }) => commands),
    [[], []],
  );
  assert.match(diagnoseEndpoints(results.slice(1)).findings[0]!.commands[0]!, /^etcdutl rejoin/);
});

test("the security check only adds notes by default, and produces findings and a warning status with requiresSecurity", () => {
  const plain = doctorpb.Listener.create({});
  const members = [member(1, { security: doctorpb.Security.create({ clients: [plain], peers: [plain] }) })];

  const advised = diagnose({ members, finishedMs: 0 });
  assert.equal(advised.status, "ok");
  assert.equal(advised.notes.filter((note) => note.includes("port of m1")).length, 3);

  const required = diagnose({ members, finishedMs: 0 }, { requiresSecurity: true });
  assert.deepEqual([required.status, required.findings.length], ["warning", 3]);
  assert.doesNotMatch(diagnose({ members, finishedMs: 0 }, { skipped: ["security"] }).notes.join(), /port of m1/);
});

test("a member that reports no security settings is listed as unchecked only with requiresSecurity", () => {
  const { status, unchecked } = diagnose({ members: [member(1)], finishedMs: 0 }, { requiresSecurity: true });
  assert.deepEqual([status, unchecked], ["unknown", [{ check: "security", members: ["m1"] }]]);
  assert.equal(examine(member(1)).status, "ok");
});

test("the advice for an expiring certificate is etcdutl cert renew, with a comment that explains the DIR placeholder", () => {
  const certificates = [{ flag: "cert-file", file: "/server.crt", expiresMs: 1_000, error: "" }];
  const renewal = examine(member(1, { certificates })).findings[0]?.commands.at(-1);
  assert.match(renewal ?? "", /^etcdutl cert renew DIR {2}# only if .*Replace DIR with the folder/);
});

test("history that fills the store is named with the flag, and so is a retention that is not met", () => {
  const messageOf = (facts: Partial<doctorpb.Space>) =>
    examine(member(1, { space: doctorpb.Space.create({ quotaBytes: 100, freeDiskBytes: -1, ...facts }) })).findings[0]!
      .message;

  assert.match(messageOf({ usedBytes: 85, historyBytes: 60 }), /key history.*--early-compaction/);
  assert.doesNotMatch(messageOf({ usedBytes: 85, historyBytes: 5 }), /history/);
  assert.match(messageOf({ usedBytes: 85, historyBytes: 5 }), /cause is the current keys/);
  assert.doesNotMatch(messageOf({ usedBytes: 85 }), /cause/);
  assert.match(messageOf({ retentionLimitedBy: "--memory-limit" }), /retention is not being met.*Raise --memory-limit/);
});

test("members that report the lack of --bootstrap-from-backup get a note, which leaves the status ok", () => {
  const lacking = { lacksBootstrapFromBackup: true };
  const noteOf = (...members: Member[]) => examine(...members).notes.find((note) => note.includes("bootstrap"));

  const mixed = [member(1, lacking), member(2, { backupUrl: "s3://older/release" }), member(3, lacking)];
  assert.match(noteOf(...mixed)!, /not set on m1, m3\. .*"bootstrap-from-backup: true"/);
  assert.equal(examine(...mixed).status, "ok");
  assert.match(noteOf(member(1, { ...lacking, podNamespace: "default" }))!, /upgrade the chart/);

  assert.equal(noteOf(member(1, { backupUrl: "s3://older/release" })), undefined);
  assert.equal(noteOf(member(1, { ...lacking, isReadOnly: true })), undefined);
});

test("the advice for NOSPACE discards history only if the cause that the member reports calls for it", () => {
  const adviceFor = (cause: string) => {
    const space = doctorpb.Space.create({ cause, freeDiskBytes: -1 });
    const [finding] = examine(member(1, { space, revision: 9, alarms: [{ name: "NOSPACE", memberId: 1n }] })).findings;
    return `${finding!.message} ${finding!.advice.map(({ action }) => action.kind).join()}`;
  };

  assert.match(adviceFor("sparse"), /cause is the holes.* defragment,disarmAlarms$/);
  assert.match(adviceFor("reader"), /cause is a slow snapshot.* disarmAlarms$/);
  assert.match(adviceFor("none"), /has room again\. disarmAlarms$/);
  assert.match(adviceFor("history"), /key history.* compact,defragment,disarmAlarms$/);
  assert.match(adviceFor("of a later release"), /delete keys.* compact,defragment,disarmAlarms$/);
});
