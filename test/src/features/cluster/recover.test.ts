/** Tests `etcdutl recover` on real members, with the steps of docs/disaster-recovery.md. */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import {
  bin,
  type ClusterMember,
  endAll,
  etcdctl,
  eventually,
  ProcessCluster,
  runProgram,
} from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";

after(endAll);

async function startCluster(t: TestContext, size: number, options: Parameters<typeof ProcessCluster.start>[1] = {}) {
  const cluster = await ProcessCluster.start(size, options);
  t.after(() => cluster.stop());
  await put(cluster.members[0]!, "old");
  return { cluster, members: cluster.members as [ClusterMember, ClusterMember, ClusterMember] };
}

function put({ client }: ClusterMember, key: string) {
  return eventually(`${key} is written`, () => client.call("KV.Put", { key: Buffer.from(key) }));
}

async function has({ client }: ClusterMember, key: string): Promise<boolean> {
  const { count } = await eventually(`${key} is read`, () => client.call("KV.Range", { key: Buffer.from(key) }));
  return Number(count) === 1;
}

function uploaded(url: string, revision: number) {
  return eventually(`the backup has revision ${revision}`, async () => {
    const { stdout } = await runProgram(bin("etcdutl"), ["snapshot", "list", url]);
    return stdout.includes(`up to revision ${revision} `) || undefined;
  });
}

async function recover({ dataDir }: Pick<ClusterMember, "dataDir">, ...flags: string[]): Promise<string> {
  const args = ["recover", "--data-dir", dataDir, ...flags];
  const { code, stdout, stderr } = await runProgram(bin("etcdutl"), args, { timeout: 120_000 });
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Asserts that a recovery shows in a snapshot file, and to a v2 watcher that has seen lost writes. */
async function expectRaised(member: ClusterMember, folder: string): Promise<void> {
  await etcdctl.at(member).output("snapshot save", `${folder}/raised`);
  assert.match((await runProgram(bin("etcdutl"), ["snapshot", "status", `${folder}/raised`])).stdout, /^\w+, \d{13},/);

  const poll = await fetch(`http://${member.process!.endpoint}/v2/keys/a?wait=true&waitIndex=500`);
  assert.ok(Number(poll.headers.get("x-etcd-index")) > 1e9);
  assert.match(await poll.text(), /"errorCode":401/);
}

test("a restored member waits beside a backup with more, and --keep backup restores that", async (t) => {
  const directory = freshDirectory(t);
  const walDir = join(directory, "wal");
  const url = `file://${directory}/backup`;
  mkdirSync(join(directory, "backup"));
  const keyFile = join(directory, "key");
  writeFileSync(keyFile, "0123456789abcdef".repeat(4), { mode: 0o600 });
  const flags = [`--backup-url=${url}`, `--backup-key-file=${keyFile}`, `--wal-dir=${walDir}`];
  const { cluster, members } = await startCluster(t, 1, { flags });
  const [member] = members;
  const listing = () => runProgram(bin("etcdutl"), ["snapshot", "list", url]).then(({ stdout }) => stdout);
  await eventually("the backup has begun", async () => /snapshot at/.exec(await listing()) ?? undefined);

  await member.process!.stop();
  for (const [from, to] of [
    [member.dataDir, "saved"],
    [walDir, "saved-wal"],
  ] as const)
    cpSync(from, join(directory, to), { recursive: true });
  await cluster.run(member);
  await put(member, "new");
  await eventually("the backup has the write", async () => /up to revision 3 /.exec(await listing()) ?? undefined);
  await member.process!.stop();

  for (const [from, to] of [
    ["saved", member.dataDir],
    ["saved-wal", walDir],
  ] as const) {
    rmSync(to, { recursive: true });
    cpSync(join(directory, from), to, { recursive: true });
  }
  const server = await cluster.spawn(member);
  await server.logged("waiting for an operator");
  assert.match(
    await recover(member),
    /on m1: revision 2, last write at \S+ \(this one\)\n {2}in the backup: revision 3, last write.*--keep backup/s,
  );

  assert.match(await recover(member, "--keep", "backup"), /Restored revision 3 /);
  await server.waitUntilHealthy(60_000);
  assert.ok(await has(member, "new"));
  assert.equal(readdirSync(member.dataDir).filter((name) => /^(removed|restoring)/.test(name)).length, 1);
});

test("doctor prints the one command that replaces a cluster which began empty with its backup", async (t) => {
  const url = `file://${freshDirectory(t)}`;
  const { cluster, members } = await startCluster(t, 1, { flags: [`--backup-url=${url}`] });
  const [member] = members;
  const ctl = etcdctl.at(member);
  await uploaded(url, 2);
  await member.process!.stop();
  rmSync(member.dataDir, { recursive: true });
  await cluster.run(member);

  const advice = /^ +etcdutl recover --data-dir \S+ (--keep backup --timeline \S+)/m;
  const flags = await eventually("doctor advises it", async () => advice.exec((await ctl.run("doctor")).stdout)?.[1]);
  await member.process!.stop();
  const listing = await recover(member);
  assert.match(listing, /in the backup: revision 1,.*in the backup: revision 2,.*HAS ANOTHER TIMELINE/s);
  assert.ok(listing.includes(`${member.dataDir} ${flags}\n`), listing);

  await recover(member, ...flags.split(" "));
  await cluster.run(member);

  assert.ok(await has(member, "old"));
  const isDefault = async () => (await ctl.run("snapshot", "backup-status")).code === 0 || undefined;
  await eventually("its timeline is the default", isDefault);
});

test("--keep cluster replaces a member with a corrupt WAL, and --keep this recovers from quorum loss", async (t) => {
  const { cluster, members } = await startCluster(t, 3);
  const [first, second, third] = members;
  await third.process!.stop();
  writeFileSync(join(third.dataDir, "member/wal/0000000000000000-0000000000000000.wal"), "this is no WAL segment");

  const listing = await recover(third);
  assert.match(listing, /cannot be used.*--keep cluster/s);
  assert.doesNotMatch(listing, /recover .* --keep this/);
  await recover(third, "--keep", "cluster");
  await cluster.run(third);
  assert.ok(await has(third, "old"));

  await Promise.all(members.map(({ process }) => process!.kill("SIGKILL")));
  await recover(second, "--keep", "cluster");
  assert.match(await recover(second, "--cancel"), /Canceled/);
  assert.match(await recover(second), /Survivor: .*Choices:.*--keep this/s);
  await recover(first, "--keep", "this");
  await cluster.run(first);
  assert.ok(await has(first, "old"));
  await expectRaised(first, freshDirectory(t));
});

test("a rollback takes a time, and so does --keep backup, even on a corrupt store", async (t) => {
  const url = `file://${freshDirectory(t)}`;
  const { cluster, members } = await startCluster(t, 1, { flags: [`--backup-url=${url}`] });
  const [member] = members;

  await uploaded(url, 2);
  const time = new Date().toISOString();
  await eventually("that time has passed", async () => Date.now() > Date.parse(time) + 10 || undefined);
  await put(member, "new");
  await uploaded(url, 3);
  const rollback = ["--endpoints", member.process!.endpoint, "rollback", "", "--dry-run", "--to-time", time];
  assert.match((await runProgram(bin("etcdctl"), rollback)).stdout, /^- "new"/);

  await member.process!.stop();
  writeFileSync(join(member.dataDir, "member/store/format2.1/data.mdb"), new Uint8Array(8192));
  assert.match(
    await recover(member),
    /cannot be used.*--keep backup\n[^\n]*\n +Only if all other members are stopped\./s,
  );
  await recover(member, "--keep", "backup", "--to-time", time);
  await cluster.run(member);
  assert.deepEqual([await has(member, "old"), await has(member, "new")], [true, false]);

  const restoredRevision = Number((await put(member, "restored")).header.revision);
  await uploaded(url, restoredRevision);
  assert.match((await runProgram(bin("etcdctl"), rollback)).stdout, /^- "restored"/);

  // A second recovery to the same point must not reuse the revisions of the first.
  await member.process!.stop();
  const stopTime = new Date().toISOString();
  assert.doesNotMatch(await recover(member, "--keep", "backup", "--to-time", time), /reuses revisions/);
  await cluster.run(member);
  const revision = Number((await put(member, "again")).header.revision);
  assert.ok(revision > restoredRevision + 1e9);
  await uploaded(url, revision);
  const undo = [...rollback.slice(0, -1), stopTime, "--from", url, "--allow-unrelated"];
  // A recovery needs a few seconds to record its choice. Without that, its timeline is only named.
  const { stderr } = await runProgram(bin("etcdctl"), undo);
  const [, timeline] = /timeline (\S+), which .*production at that time/.exec(stderr) ?? assert.fail(stderr);
  assert.match((await runProgram(bin("etcdctl"), [...undo, "--timeline", timeline!])).stdout, /^\+ "restored"/m);
});

test("a restore can be repeated before the member starts, and warns if revisions can repeat", async (t) => {
  const folder = freshDirectory(t);
  const url = `file://${freshDirectory(t)}`;
  const { cluster, members } = await startCluster(t, 1, { flags: [`--backup-url=${url}`, `--wal-dir=${folder}/wal`] });
  const [member] = members;
  await put(member, "new");
  await uploaded(url, 3);
  await etcdctl.at(member).output("snapshot save", `${folder}/file`);
  await member.process!.stop();

  await recover(member, "--keep=backup");
  await recover(member, "--keep=backup", "--to-revision=2");
  await cluster.run(member);
  assert.deepEqual([await has(member, "old"), await has(member, "new")], [true, false]);

  await expectRaised(member, folder);

  const flags = [`--snapshot=${folder}/file`, "--name=m", `--initial-advertise-peer-urls=${member.peerUrl}`];
  assert.match(await recover({ dataDir: freshDirectory(t) }, "--keep=backup", ...flags), /revisions can repeat/);
});

test("recover refuses contradictory flags and a directory without data", async (t) => {
  const dataDir = freshDirectory(t);
  for (const [flags, error] of [
    [["--keep=this", "--once="], /token that is not empty/],
    [["--once=a"], /such as --keep this/],
    [["--keep=mine"], /use this, cluster or backup/],
    [["--keep=this", "--as-copy"], /cannot be combined/],
    [["--keep=backup", "--timeline=a", "--timeline=b"], /--timeline is given twice, as "a" and "b"/],
    [["--keep=cluster", "--keep=this"], /--keep is given twice/],
    [["--keep=this", "--keep=this"], /holds no member's data/],
    [["--keep=backup"], /only if you name the backup/],
    [["--keep=backup", "--backup-url=file:///backup"], /only if you pass the member's --config-file/],
    [["--once=1"], /--once needs a choice/],
    [["--keep=this"], /holds no member's data/],
  ] as const) {
    const { code, stderr } = await runProgram(bin("etcdutl"), ["recover", "--data-dir", dataDir, ...flags]);
    assert.notEqual(code, 0);
    assert.match(stderr, error);
  }
});

test("--once spends its token on a volume without data, and honours the tokens that release 1.6 has spent", async (t) => {
  const member = { dataDir: `${freshDirectory(t)}/data` };
  assert.match(await recover(member, "--keep=this", "--once=a"), /Nothing to do: .* holds no member's data/);
  assert.match(await recover(member, "--keep=this", "--once=a"), /Nothing to do: token a has been used/);

  writeFileSync(`${member.dataDir}/recovery-tokens`, '"old"\n');
  assert.match(await recover(member, "--keep=this", "--once=old"), /token old has been used/);
});
