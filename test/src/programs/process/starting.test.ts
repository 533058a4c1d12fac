/** Tests a member's startup with separate HTTP addresses, with a data directory that is in use, and under systemd. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { DatagramReceiver } from "@etcd-ts/server/testing";
import { EtcdProcess, endAll, runProgram, skipWithout } from "../../harness/index.ts";
import { freshDirectory, memberFlags, startMember } from "./start-member.ts";

after(endAll);

test("--listen-client-http-urls disables HTTP on the other client addresses", {
  skip: skipWithout("curl"),
}, async (t) => {
  const dir = freshDirectory(t);
  const grpc = join(dir, "grpc.sock");
  const http = join(dir, "http.sock");
  const urls = [`--listen-client-urls=unix://${grpc}`, `--listen-client-http-urls=unix://${http}`];
  const etcd = new EtcdProcess(memberFlags(join(dir, "data"), urls));
  await etcd.serving();
  const health = (socket: string) => runProgram("curl", ["-sS", "--unix-socket", socket, "http://localhost/health"]);
  assert.equal((await health(http)).stdout, '{"health":"true","reason":""}');
  assert.notEqual((await health(grpc)).code, 0);
  await etcd.stop();
});

test("a second process on the same data directory logs that it is waiting, and starts with the data once the first has stopped", {
  skip: skipWithout("curl"),
}, async (t) => {
  const dataDir = freshDirectory(t);
  const first = await startMember(dataDir);
  const put = await runProgram("curl", ["-sS", `http://${first.endpoint}/v2/keys/a`, "-XPUT", "-dvalue=b"]);
  assert.equal(put.code, 0);
  const second = new EtcdProcess(memberFlags(dataDir));
  await second.logged("waiting for another process that uses the data directory");
  await first.etcd.stop();
  const got = await runProgram("curl", ["-sS", `http://${await second.serving()}/v2/keys/a`]);
  assert.match(got.stdout, /"value":"b"/);
  await second.stop();
});

test("a process that is waiting for a data directory in use exits with 0 on SIGTERM", async (t) => {
  const dataDir = freshDirectory(t);
  const first = await startMember(dataDir);
  const second = new EtcdProcess(memberFlags(dataDir));
  await second.logged("waiting for another process that uses the data directory");
  assert.deepEqual(await second.stop(), { code: 0, signal: null });
  await first.etcd.stop();
});

test("a member sends READY=1 to systemd once it serves clients, and STOPPING=1 when shutdown begins", async (t) => {
  const dir = freshDirectory(t);
  const socket = join(dir, "notify");
  const systemd = await DatagramReceiver.open(socket);
  t.after(() => systemd.close());
  const { etcd } = await startMember(join(dir, "data"), [], { NOTIFY_SOCKET: socket });
  assert.equal(await systemd.next(), "READY=1");
  const told = systemd.next();
  await etcd.stop();
  assert.equal(await told, "STOPPING=1");
});
