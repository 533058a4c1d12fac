/**
 * Tests `--join`, `--bootstrap-expect` and `etcdutl recover` on real processes, with and without authentication.
 */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { bin, EtcdProcess, endAll, etcdctl, etcdutl, eventually, freePorts, runProgram } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";

after(endAll);

interface Node {
  readonly dataDir: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  start(...flags: string[]): EtcdProcess;
}

async function nodesIn(directory: string, count: number): Promise<Node[]> {
  const urls = (await freePorts(2 * count)).map((port) => `http://127.0.0.1:${port}`);
  return urls.slice(0, count).map((peerUrl, at) => {
    const dataDir = join(directory, `m${at}`);
    const clientUrl = urls[count + at]!;
    const peer = ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl];
    const client = ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl];
    const own = ["--name", `m${at}`, "--data-dir", dataDir, ...client, ...peer];
    return { dataDir, peerUrl, clientUrl, start: (...flags) => new EtcdProcess([...own, ...flags]) };
  });
}

const ctl = etcdctl.with("--command-timeout=15s");

/** Resolves once the log of one of the processes contains `text`. */
function mentions(processes: readonly EtcdProcess[], text: string): Promise<true> {
  return Promise.any(processes.map((one) => one.until(text, () => one.stderr.includes(text) || undefined)));
}

test("with the same --join flags, three members bootstrap, a wiped member rejoins, and a removed member rejoins after a recovery", async (t) => {
  const directory = freshDirectory(t);
  const nodes = (await nodesIn(directory, 3)) as [Node, Node, Node];
  const flags = ["--join", nodes.map(({ peerUrl }) => peerUrl).join(","), "--bootstrap-expect", "3"];
  const processes = nodes.map((node) => node.start(...flags));
  await Promise.all(processes.map((one) => one.serving()));
  await ctl.at(nodes[0].clientUrl).output("put", "key", "value");

  await processes[2]!.stop();
  rmSync(nodes[2].dataDir, { recursive: true });
  processes[2] = nodes[2].start(...flags);
  await processes[2].serving();
  assert.equal(await ctl.at(nodes[2].clientUrl).output("get", "key", "--consistency=s"), "key\nvalue\n");

  await Promise.all(processes.map((one) => one.kill("SIGKILL")));
  // Start m1 before the recovery of m0, so that m1 learns of its removal while it is looking for a leader.
  const returning = nodes[1].start(...flags);
  await returning.logged("starting local member");
  const recover = ["recover", "--data-dir", nodes[0].dataDir, "--keep=this", "--once", "1"];
  const report = await runProgram(bin("etcdutl"), recover.slice(0, 3));
  assert.match(report.stdout, /any write .* after revision \d+/s);
  await runProgram(bin("etcdutl"), recover.slice(0, 4));
  assert.match((await runProgram(bin("etcdutl"), [...recover.slice(0, 3), "--cancel"])).stdout, /Canceled/);
  assert.match((await runProgram(bin("etcdutl"), recover)).stdout, /only member/);
  assert.match((await runProgram(bin("etcdutl"), recover)).stdout, /Nothing to do/);
  const audit = join(directory, "audit.log");
  const survivor = nodes[0].start(...flags, "--audit-log", audit);
  await returning.serving();
  assert.ok(readdirSync(nodes[1].dataDir).some((name) => name.startsWith("removed-")));
  assert.equal(await ctl.at(nodes[1].clientUrl).output("get", "key", "--consistency=s"), "key\nvalue\n");
  await Promise.all([returning.stop(), survivor.stop()]);
  assert.match(readFileSync(audit, "utf8"), /recover-quorum.*\n.*add-learner/);
});

test("a drill leaves a stopped pair alone, a recovery on a copy stops it, and --keep this stops that cluster instead", async (t) => {
  const directory = freshDirectory(t);
  const [first, second, drill, copy, joiner] = (await nodesIn(directory, 5)) as [Node, Node, Node, Node, Node];

  mkdirSync(join(directory, "witness"));
  const peers = ["--join", `${first.peerUrl},${second.peerUrl}`, "--bootstrap-expect", "2"];
  const startPair = () =>
    [first, second].map((node) => node.start(...peers, `--witness-url=file://${directory}/witness`));
  const kill = (processes: EtcdProcess[]) => Promise.all(processes.map((one) => one.kill("SIGKILL")));
  let pair = startPair();
  await mentions(pair, "the witness is ready");
  await kill(pair);

  for (const { dataDir } of [drill, copy]) cpSync(first.dataDir, dataDir, { recursive: true });
  await etcdutl.output("recover --as-copy --data-dir", drill.dataDir);
  const practice = drill.start();
  await practice.serving();
  await practice.stop();

  pair = startPair();
  await Promise.all(pair.map((one) => one.serving()));
  for (const command of ["put key kept", "user add root:secret", "user grant-role root root", "auth enable"])
    await ctl.at(first.clientUrl).output(command);
  await kill(pair);

  await etcdutl.output("recover --keep this --data-dir", copy.dataDir);
  const survivor = copy.start();
  await survivor.serving();
  await ctl
    .at(copy.clientUrl)
    .output(
      "member",
      "update",
      /^\w+/.exec(await ctl.at(copy.clientUrl).output("member", "list"))![0],
      `--peer-urls=${copy.peerUrl}`,
    );
  const added = joiner.start("--join", copy.peerUrl);
  await mentions([survivor], '"action":"promote"');
  await ctl.at(joiner.clientUrl).output("put", "key", "abandoned");
  await kill([survivor, added]);

  pair = startPair();
  await Promise.all(pair.map((one) => one.logged("waiting for an operator")));
  for (const { dataDir } of [first, second])
    assert.match(await etcdutl.output("recover --keep this --data-dir", dataDir), /goes on with this data/);
  for (const action of ["overrule-fence", "replace-witness"]) await mentions(pair, action);
  await Promise.all(pair.map((one) => one.serving()));
  assert.match(await (await fetch(`${first.clientUrl}/readyz`)).text(), /failed: etcdserver: writes are paused/);
  await Promise.all(pair.map((one) => one.logged("writes have resumed")));
  await mentions(pair, "raised the revision");
  assert.equal(await ctl.at(first.clientUrl).output("--user=root:secret", "get", "key"), "key\nkept\n");

  const abandoned = [copy.start(), joiner.start("--join", copy.peerUrl)];
  for (const one of abandoned) await mentions([one], '"code":"abandoned"');
  await ctl.at(second.clientUrl).output("--user=root:secret", "put", "key", "later");
  await kill([...pair, ...abandoned]);
});

test("with authentication on and no peer mTLS, a member can join only with --join-token-file", async (t) => {
  const directory = freshDirectory(t);
  const [first, second] = (await nodesIn(directory, 2)) as [Node, Node];
  let server = first.start();
  await server.serving();
  const fromBrowser = { method: "POST", headers: { origin: "http://example.com" }, body: "{}" };
  assert.equal((await fetch(`${first.peerUrl}/cluster/join`, fromBrowser)).status, 403);
  assert.equal((await fetch(`${first.peerUrl}/cluster/join`, { method: "POST", body: "[" })).status, 400);
  for (const command of ["user add root:secret", "user grant-role root root", "auth enable"])
    await ctl.at(first.clientUrl).output(command);
  const refused = second.start("--join", first.peerUrl);
  assert.equal((await refused.exited).code, 1);
  assert.match(refused.stderr, /need peer mTLS or --join-token-file/);

  const token = ["--join-token-file", join(directory, "token")];
  writeFileSync(token[1]!, "shared\n");
  await server.stop();
  server = first.start(...token);
  const joiner = second.start("--join", first.peerUrl, ...token);
  await joiner.serving();
  assert.match(await ctl.at(first.clientUrl).output("--user=root:secret", "member", "list"), /started, m1,/);
  await Promise.all([joiner.stop(), server.stop()]);
});

test("a member restored as its own cluster waits for an operator, and rejoins after the command that /readyz suggests", async (t) => {
  const directory = freshDirectory(t);
  const nodes = (await nodesIn(directory, 3)) as [Node, Node, Node];
  const flags = ["--join", nodes.map(({ peerUrl }) => peerUrl).join(","), "--bootstrap-expect", "3"];
  const processes = nodes.map((node) => node.start(...flags));
  await Promise.all(processes.map((one) => one.serving()));

  const { dataDir, peerUrl, clientUrl } = nodes[0];
  const snapshot = join(directory, "snapshot.db");
  await ctl.at(nodes[0].clientUrl).output("snapshot", "save", snapshot);
  await processes[0]!.stop();
  await ctl.at(nodes[1].clientUrl).output("put", "key", "later");
  rmSync(dataDir, { recursive: true });
  const alone = ["--name=m0", `--initial-cluster=m0=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  await runProgram(bin("etcdutl"), ["snapshot", "restore", snapshot, "--data-dir", dataDir, ...alone]);

  processes[0] = nodes[0].start(...flags);
  await processes[0].logged("waiting for an operator");
  assert.doesNotMatch(processes[0].stderr, /starting local member/);
  const readiness = await eventually("the client port opens", () => fetch(`${clientUrl}/readyz`));
  assert.equal(readiness.status, 503);
  assert.equal((await fetch(`${clientUrl}/livez`)).status, 200);

  const [program, ...args] = JSON.parse(await readiness.text()).waiting.command.split(" ");
  assert.match((await runProgram(bin(program), args)).stdout, /joins as a new member/);
  await processes[0].serving();
  assert.equal(await ctl.at(nodes[0].clientUrl).output("get", "key", "--consistency=s"), "key\nlater\n");

  const pages = await Promise.all(nodes.map(async (node) => (await fetch(`${node.clientUrl}/metrics`)).text()));
  assert.match(pages.join(""), /^etcd_ts_automatic_actions_total\{action="replace",result="ok"\} 1$/m);
  await Promise.all(processes.map((one) => one.stop()));
});

for (const usesJoin of [true, false]) {
  test(`a majority that returns after a restore waits, ${usesJoin ? "with" : "without"} --join`, async (t) => {
    const directory = freshDirectory(t);
    const nodes = await nodesIn(directory, 3);
    const [survivor, ...others] = nodes as [Node, Node, Node];
    const urls = nodes.map(({ peerUrl }) => peerUrl);
    const flags = usesJoin
      ? [`--join=${urls.join()}`, "--bootstrap-expect=3"]
      : [`--initial-cluster=${urls.map((url, at) => `m${at}=${url}`).join()}`];
    const original = nodes.map((node) => node.start(...flags));
    await Promise.all(original.map((one) => one.serving()));

    const snapshot = join(directory, "snapshot.db");
    await ctl.at(survivor.clientUrl).output("snapshot save", snapshot);
    await Promise.all(original.map((one) => one.kill("SIGKILL")));
    for (let repetition = 0; repetition < 2; repetition++)
      await etcdutl.output("recover --keep backup --data-dir", survivor.dataDir, "--snapshot", snapshot);
    const restored = survivor.start(...flags);
    await restored.serving();
    await ctl.at(survivor.clientUrl).output("put key new");

    const returned = others.map((node) => node.start(...flags));
    await Promise.all(returned.map((one) => mentions([one], "replaces this one")));

    await etcdutl.output("recover --keep cluster --data-dir", others[0].dataDir);
    await eventually(
      "a returned member has the restored data",
      async () => {
        return (await ctl.at(others[0].clientUrl).output("get key")) === "key\nnew\n" || undefined;
      },
      60_000,
    );
    assert.doesNotMatch(restored.stderr, /waiting for an operator/);
    await Promise.all([restored, ...returned].map((one) => one.kill("SIGKILL")));
  });
}

test("a practice copy refuses the WAL directory of its original, also after a start on its own", async (t) => {
  const directory = freshDirectory(t);
  const [original, copy] = (await nodesIn(directory, 2)) as [Node, Node];
  const walDir = join(directory, "wal");
  const serve = async (process: EtcdProcess) => {
    await process.serving();
    await process.stop();
  };
  const expectRefusal = async (path: string) => {
    const refused = copy.start("--wal-dir", path);
    await mentions([refused], "must not write to the original cluster's WAL");
    assert.equal((await refused.exited).code, 1);
  };

  await serve(original.start("--wal-dir", walDir));
  cpSync(original.dataDir, copy.dataDir, { recursive: true });
  cpSync(walDir, `${walDir}-copy`, { recursive: true });
  await runProgram(bin("etcdutl"), ["recover", "--data-dir", copy.dataDir, "--as-copy"]);

  await expectRefusal(walDir);
  await serve(copy.start("--wal-dir", `${walDir}-copy`));
  await expectRefusal(`${directory}/./wal/`);
  await serve(original.start("--wal-dir", walDir));
});
