/** Tests etcdctl as a real process: `watch` across a member restart, `lock`, `history`, `top` and shell completion. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { bin, ServerProcess } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

const etcdctl = bin("etcdctl");
const binary = bin("etcd");
const run = promisify(execFile);
const running = new Set<ServerProcess>();
after(() => Promise.all([...running].map((server) => server.stop())));

async function start(options: Partial<Parameters<typeof ServerProcess.start>[0]> = {}): Promise<ServerProcess> {
  const server = await ServerProcess.start({ binary, ...options });
  running.add(server);
  return server;
}

async function call({ endpoint }: ServerProcess, ...args: readonly string[]): Promise<string> {
  return (await run(etcdctl, ["--endpoints", endpoint, ...args])).stdout;
}

test("etcdctl watch resumes after the last event when the member restarts", async (t) => {
  const dataDir = freshDirectory(t);
  const first = await start({ dataDir });
  await call(first, "put", "k/1", "before");
  const watch = spawn(etcdctl, ["--endpoints", first.endpoint, "watch", "k/", "--prefix", "--rev", "2"]);
  t.after(() => watch.kill("SIGKILL"));
  const lines = createInterface(watch.stdout)[Symbol.asyncIterator]();
  const event = async (): Promise<string> => {
    const parts = [await lines.next(), await lines.next(), await lines.next()];
    return parts.map(({ value }) => value).join(" ");
  };
  assert.equal(await event(), "PUT k/1 before");
  await first.kill("SIGKILL");
  const second = await start({ dataDir, ports: first.ports });
  await call(second, "put", "k/2", "after");
  assert.equal(await event(), "PUT k/2 after");
});

test("a lock is released when its holder is interrupted", async (t) => {
  const server = await start();
  const holder = spawn(etcdctl, ["--endpoints", server.endpoint, "lock", "mutex"]);
  t.after(() => holder.kill("SIGKILL"));
  await once(holder.stdout, "data");
  holder.kill("SIGINT");
  assert.deepEqual(await once(holder, "exit"), [0, null]);
  assert.equal(await call(server, "lock", "mutex", "--", "echo", "mine"), "mine\n");
  assert.equal(await call(server, "lease", "list"), "found 0 leases\n");
});

test("history lists every change of a key since the last compaction, including deletions", async () => {
  const server = await start();
  for (const args of [
    ["put", "k", "1"],
    ["put", "k", "2"],
    ["del", "k"],
    ["put", "k", "3"],
    ["del", "k"],
  ]) {
    await call(server, ...args);
  }
  assert.equal(
    await call(server, "history", "k"),
    '2\tPUT\t1\t\t"1"\n3\tPUT\t2\t\t"2"\n4\tDELETE\n5\tPUT\t1\t\t"3"\n6\tDELETE\n',
  );
  await call(server, "compaction", "5");
  assert.equal(await call(server, "history", "k", "--limit", "2"), '5\tPUT\t1\t\t"3"\n6\tDELETE\n');
});

test("etcdctl top counts keys by prefix", async () => {
  const server = await start();
  for (const key of ["app/a/1", "app/a/2", "app/b", "other"]) await call(server, "put", key, "x");
  const rows = (await call(server, "top", "--once", "--interval", "50ms")).split("\n").map((row) => row.split(/[ │]+/));
  assert.deepEqual(
    rows.filter(([, name]) => /^(app|other)/.test(name ?? "")).map(([, name, keys]) => [name, keys]),
    [
      ["app/", "3"],
      ["other", "1"],
    ],
  );
});

test("a job's arguments and environment, and file names, keep bytes that are not UTF-8", async (t) => {
  const { endpoint } = await start();
  const script = `set -e; name=$'\\xb1\\xb8 \\'\\n'; mkdir "$name"; export ETCDCTL_ENDPOINTS=${endpoint}
    env A="$name" a.b="$name" "$1" lock "$name" -- printenv A a.b ETCD_LOCK_KEY | head -n 5
    "$1" lock a -- printf %s "$name"
    "$1" put a b >&2; "$1" snapshot save "$name/$name" >&2; "$2" snapshot status "$name/$name" >&2
    "$1" export --output "$name/$name.json" >&2; "$1" import "$name/$name.json" >&2
    test -s "$name/$name"; test -s "$name/$name.json"
    "$2" snapshot restore "$name/$name" --data-dir "$name/data" 2>&1 || true
    cd "$name"; "$2" snapshot restore "$name" --data-dir data 2>&1 || true`;
  const options = { cwd: freshDirectory(t), encoding: "latin1" } as const;
  const { stdout } = await run("bash", ["-c", script, "bash", etcdctl, bin("etcdutl")], options);

  const name = "\xb1\xb8 '\n";
  assert.equal(stdout.split("Error: ")[0], `${name}\n${name}\n${name}${name}`);
  assert.match(stdout, /data" is not UTF-8: .*\nError: the working directory's name is not UTF-8/);
});

test("an endpoint's path is ignored, and so is an invalid endpoint among valid ones", async () => {
  const { endpoint } = await start();
  const { stdout, stderr } = await run(etcdctl, ["--endpoints", `a:b,http://${endpoint}/v3`, "put", "a", "b"]);
  assert.deepEqual([stdout, stderr], ["OK\n", 'Warning: endpoint "a:b" is no URL of a host and a port\n']);
});

test("bash completes commands, flags and their values", async () => {
  const offersFor = async (line: string): Promise<string> => {
    const script = [
      `PATH="${join(etcdctl, "..")}:$PATH"; source <(etcdctl completion bash)`,
      `HOME="${join(etcdctl, "..")}"; shopt -s expand_aliases; alias e='etcdctl --endpoints a:1'`,
      `COMP_LINE='${line}'; COMP_POINT=\${#COMP_LINE}; read -r -a COMP_WORDS <<< "$COMP_LINE"`,
      `__start_etcdctl; printf "%s " "\${COMPREPLY[@]}"`,
    ];
    return (await run("bash", ["-c", script.join("\n")])).stdout.trim();
  };
  for (const command of ["etcdctl", "~/etcdctl", "$HOME/etcdctl", "e"])
    assert.equal(await offersFor(`${command} mem`), "member", command);
  assert.equal(await offersFor("etcdctl member "), "add leave list promote remove update");
  assert.equal(await offersFor("etcdctl get k --ord"), "--order");
  assert.equal(await offersFor("etcdctl get k --order D"), "DESCEND");
  assert.equal(await offersFor("etcdctl get k --order=D"), "DESCEND");
});
