import assert from "node:assert/strict";
import { after, test } from "node:test";
import { EtcdProcess, endAll } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

after(endAll);

test("--version and --help print to stdout and exit with 0", async (t) => {
  const cwd = freshDirectory(t);
  const version = new EtcdProcess(["--version"], { cwd });
  assert.deepEqual(await version.exited, { code: 0, signal: null });
  assert.match(version.stdout, /^etcd Version: 3\.7\.\d+\n/);
  const help = new EtcdProcess(["--help"], { cwd });
  assert.deepEqual(await help.exited, { code: 0, signal: null });
  assert.match(help.stdout, /--listen-client-urls/);
});

test("etcd exits with code 2 for an unknown flag, and prints the flag's name", async () => {
  const etcd = new EtcdProcess(["--data-dri", "x"]);
  assert.deepEqual(await etcd.exited, { code: 2, signal: null });
  assert.match(etcd.stderr, /flag provided but not defined: -data-dri\nDid you mean --data-dir\?/);
});

const refusals: readonly [flags: string, line: RegExp][] = [
  ["--auto-compaction-mode sometimes", /^unknown auto-compaction-mode "sometimes"\n$/],
  ["--heartbeat-interval 500 --election-timeout 1000", /--election-timeout\[1000ms\] should be at least as 5 times/],
  ["--listen-client-urls http://127.0.0.1:0", /^--advertise-client-urls is required/],
  ["--cert-file x", /^KeyFile and CertFile must both be present/],
  ["--log-outputs /no/such/folder/log", /^cannot open --log-outputs: ENOENT: .*\/no\/such\/folder\/log/],
  ["--auth-token jwt,pub-key=x", /^auth: invalid auth options: unknown sign-method/],
];

for (const [flags, line] of refusals) {
  test(`etcd ${flags} exits with 1 and a one-line error`, async () => {
    const etcd = new EtcdProcess(flags.split(" "));
    assert.deepEqual(await etcd.exited, { code: 1, signal: null });
    assert.match(etcd.stderr, line);
    assert.equal(etcd.stderr.trimEnd().split("\n").length, 1);
  });
}
