/** Tests the waits of `--bootstrap-from-backup` on real processes, and pastes the commands that they print. */
import assert from "node:assert/strict";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { bin, EtcdProcess, endAll, etcdctl, eventually, freePorts, runProgram } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";

after(endAll);

const ctl = etcdctl.with("--command-timeout=15s");

/** Returns two members that restore an encrypted backup. Their paths need quoting. */
async function twoMembers(t: TestContext) {
  const directory = freshDirectory(t);
  const archive = join(directory, "backup");
  const keyFile = join(directory, "the key");
  writeFileSync(keyFile, "0123456789abcdef".repeat(4), { mode: 0o600 });
  const urls = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`);

  const memberAt = (at: number) => {
    const files = join(directory, `member ${at}`);
    const peerUrl = urls[at]!;
    const clientUrl = urls[2 + at]!;
    const flags = [
      ...[`--name=m${at}`, `--data-dir=${files}/data`, `--wal-dir=${files}/wal`, `--backup-key-file=${keyFile}`],
      ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      ...[`--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${clientUrl}`],
      ...[`--join=${urls[0]},${urls[1]}`, "--bootstrap-expect=2", "--bootstrap-from-backup"],
    ];
    const start = (folder = archive) => new EtcdProcess([...flags, `--backup-url=file://${folder}`]);
    return { files, peerUrl, clientUrl, start };
  };
  return { archive, members: [memberAt(0), memberAt(1)] as const };
}

/** Resolves with the text that doctor prints, once it matches. */
function diagnosis(endpoint: string, pattern: RegExp): Promise<string> {
  const matching = async () => {
    const { stdout } = await runProgram(bin("etcdctl"), ["doctor", `--endpoints=${endpoint}`]);
    return pattern.test(stdout) ? stdout : undefined;
  };
  return eventually(`doctor prints ${pattern}`, matching, 120_000);
}

/** Runs the `etcdutl` command that ends a line of the text in a shell, and resolves with its output. */
async function paste(text: string): Promise<string> {
  const [, command] = /: (etcdutl .*)$/m.exec(text) ?? assert.fail(text);
  const { code, stdout, stderr } = await runProgram("sh", ["-c", `${dirname(bin("etcdutl"))}/${command}`]);
  assert.equal(code, 0, stderr);
  return stdout;
}

test("after a total loss, members name an absent peer, an unmounted share, and the command for a missing segment", async (t) => {
  const { archive, members } = await twoMembers(t);
  const [m0, m1] = members;
  const lost = members.map((member) => member.start());
  await Promise.all(lost.map((one) => one.serving()));

  // Each write is uploaded before the next, so that it has a segment of its own.
  const segments = () =>
    readdirSync(archive, { recursive: true, encoding: "utf8" }).filter((name) => /segments\/.*\./.test(name));
  const seen: string[][] = [];
  for (const key of ["kept", "missing", "later"]) {
    await ctl.at(m0.clientUrl).output("put", key, "value");
    await eventually(`${key} is uploaded`, async () => {
      const { stdout } = await runProgram(bin("etcdutl"), ["snapshot", "list", `file://${archive}`]);
      return stdout.includes(`up to revision ${seen.length + 2} `) || undefined;
    });
    seen.push(segments());
  }
  await Promise.all(lost.map((one) => one.stop()));
  for (const { files } of members) rmSync(files, { recursive: true });
  for (const name of seen[1]!) if (!seen[0]!.includes(name)) rmSync(join(archive, name));

  const second = m1.start();
  await diagnosis(m1.clientUrl, new RegExp(`wait for each other.*${m0.peerUrl} cannot be asked`));

  const unmounted = m0.start(`${archive}-unmounted`);
  assert.match(await diagnosis(m1.clientUrl, /empty for m0, but has data for m1/), /: etcdutl snapshot list /);
  await unmounted.stop();

  const first = m0.start();
  const advice = await diagnosis(m1.clientUrl, /cannot be restored.*stop m0/);
  await first.stop();
  assert.match(await paste(advice), /Restored revision 2 /);

  const restored = m0.start();
  await second.serving();
  assert.equal(await ctl.at(m1.clientUrl).output("get", "", "--prefix", "--keys-only", "--consistency=s"), "kept\n\n");
  await Promise.all([restored.stop(), second.stop()]);
});
