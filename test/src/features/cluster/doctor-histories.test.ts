/**
 * Tests the commands that `etcdctl doctor` prints for real members that wait after a quorum recovery, by pasting them
 * into a shell.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { after, type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { bin, EtcdProcess, endAll, etcdctl, eventually, freePorts, runProgram } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";

after(endAll);

const lostValue = "a write that the survivor lacks";

/** Returns three members with `--join`, each with a relative `--wal-dir` and a space in its `--data-dir`. */
async function membersIn(directory: string) {
  const urls = (await freePorts(6)).map((port) => `http://127.0.0.1:${port}`);
  const peerUrls = urls.slice(0, 3);

  return peerUrls.map((peerUrl, at) => {
    const clientUrl = urls[3 + at]!;
    const dataDir = join(directory, `data ${at}`);
    const flags = [
      ...["--name", `m${at}`, "--data-dir", dataDir, "--wal-dir", relative(".", join(directory, `wal${at}`))],
      ...["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ...["--join", peerUrls.join(), "--bootstrap-expect", "3"],
    ];
    return { clientUrl, dataDir, start: () => new EtcdProcess(flags) };
  });
}

/** Recovers the quorum on a member that lacks `lostValue`, and returns what doctor prints once the two others wait. */
async function waitingMajority(t: TestContext) {
  const directory = freshDirectory(t);
  const members = await membersIn(directory);
  const survivor = members[0]!;
  const majority = members.slice(1);

  const first = members.map((one) => one.start());
  await Promise.all(first.map((one) => one.serving()));
  await first[0]!.stop();
  await eventually("the majority commits", () => etcdctl.at(majority[0]!.clientUrl).output("put", "key", lostValue));
  await eventually("both have the write", () => etcdctl.at(majority[1]!.clientUrl).output("get", "key"));
  await Promise.all(first.slice(1).map((one) => one.kill("SIGKILL")));

  await runProgram(bin("etcdutl"), ["recover", "--keep=this", "--data-dir", survivor.dataDir]);
  const recovered = survivor.start();
  await recovered.serving();
  const waiting = majority.map((one) => one.start());

  const endpoints = members.map(({ clientUrl }) => clientUrl).join();
  const report = await eventually("doctor advises both to rejoin", async () => {
    const { stdout } = await runProgram(bin("etcdctl"), ["--endpoints", endpoints, "doctor", "--skip=fsync"]);
    return stdout.match(/^ +etcdutl recover .* --keep cluster/gm)?.length === 2 ? stdout : undefined;
  });
  return { directory, recovered, waiting, endpoint: majority[0]!.clientUrl, report };
}

/** Runs lines in a shell in `directory`. Rejects if one fails. */
function paste(lines: readonly string[], directory: string): Promise<unknown> {
  const env = { PATH: `${dirname(bin("etcdutl"))}:${process.env["PATH"]}` };
  return promisify(execFile)("sh", ["-ec", lines.join("\n")], { env, cwd: directory });
}

test("pasting all of doctor's lines saves the history of each waiting member, and then joins the recovered cluster", async (t) => {
  const { directory, recovered, waiting, endpoint, report } = await waitingMajority(t);
  await paste(report.match(/^ {4}.*/gm)!, directory);

  const files = readdirSync(directory).filter((name) => name.startsWith("history-"));
  assert.equal(files.length, 2, report);
  for (const file of files) assert.ok(readFileSync(join(directory, file)).includes(lostValue));

  await Promise.all(waiting.map((one) => one.serving()));
  assert.equal(await etcdctl.at(endpoint).output("get", "key", "--consistency=s"), "");
  await Promise.all([recovered, ...waiting].map((one) => one.stop()));
});

test("doctor's alternative keeps the history of the waiting members", async (t) => {
  const { directory, recovered, waiting, endpoint, report } = await waitingMajority(t);
  assert.deepEqual(report.match(/^timeline [^:]*/gm), ["timeline on m1, m2", "timeline on m0"]);
  assert.match(report, /# Or instead, which can lose every write that the members on this timeline lack:/);

  await recovered.stop();
  await paste(report.match(/(?<=^ {4}# )etcdutl .*/gm)!, directory);

  await Promise.all(waiting.map((one) => one.serving()));
  assert.equal(await etcdctl.at(endpoint).output("get", "key"), `key\n${lostValue}\n`);
  await Promise.all(waiting.map((one) => one.stop()));
});
