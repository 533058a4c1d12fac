import assert from "node:assert/strict";
import { createSocket, type Socket } from "node:dgram";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { lookUpServices } from "./service-records.ts";

let server: Socket;
let unansweredCount = 0;
const dir = mkdtempSync(join(tmpdir(), "resolver-"));
after(() => rmSync(dir, { recursive: true }));

const nameError = 3;
const srvType = 33;

/**
 * Returns a DNS response (RFC 1035, RFC 2782): two SRV records for _etcd-server._tcp.example.com, and NXDOMAIN for
 * other names.
 */
function answerTo(request: Buffer): Buffer {
  const asked = request.subarray(12);
  const known = asked.includes(Buffer.from("\x0c_etcd-server\x04_tcp\x07example\x03com\x00"));
  const records = known ? [1, 2].map((i) => srvRecord(`m${i}`, 2379 + i)) : [];
  const head = Buffer.alloc(12);
  request.copy(head, 0, 0, 2);
  head.writeUInt16BE(0x8180 | (known ? 0 : nameError), 2);
  head.writeUInt16BE(1, 4);
  head.writeUInt16BE(records.length, 6);
  const end = asked.indexOf(0) + 5;
  return Buffer.concat([head, asked.subarray(0, end), ...records]);
}

function srvRecord(host: string, port: number): Buffer {
  const target = Buffer.concat([Buffer.from([host.length]), Buffer.from(`${host}\x07example\x03com\x00`)]);
  const fixed = Buffer.alloc(18);
  // The 16-bit words are: a pointer to the question's name, type, class, TTL (two words), data length, priority, weight
  // and port.
  for (const [i, value] of [0xc00c, srvType, 1, 0, 60, 6 + target.length, 1, 20, port].entries())
    fixed.writeUInt16BE(value, 2 * i);
  return Buffer.concat([fixed, target]);
}

before(async () => {
  server = createSocket("udp4");
  server.on("message", (request, { port, address }) => {
    if (request.includes("\x04gone")) unansweredCount++;
    else server.send(answerTo(request), port, address);
  });
  await new Promise<void>((resolve) => server.bind(0, "127.0.0.1", resolve));
});
after(() => server.close());

function lookUp(name: string, config = "") {
  const resolverFile = join(dir, "resolv.conf");
  writeFileSync(resolverFile, config);
  return lookUpServices(name, { servers: [`127.0.0.1:${server.address().port}`], resolverFile });
}

test("a lookup returns the host, port, priority and weight of each SRV record", async () => {
  const records = await lookUp("_etcd-server._tcp.example.com");
  assert.deepEqual(records.map(({ name, port, priority, weight }) => `${name} ${port} ${priority} ${weight}`).sort(), [
    "m1.example.com 2380 1 20",
    "m2.example.com 2381 1 20",
  ]);
});

test("a lookup completes a name with the search list, unless it ends with a dot", async () => {
  const pod = "search default.svc.test com\noptions ndots:5";
  assert.equal((await lookUp("_etcd-server._tcp.example", pod)).length, 2);
  assert.equal((await lookUp("_etcd-server._tcp.example.com", pod)).length, 2);
  await assert.rejects(lookUp("_etcd-server._tcp.example.", pod), /no such host/);
});

test("a silent search domain costs the timeout and the attempts of resolv.conf", { timeout: 10_000 }, async () => {
  const config = "search gone.test\noptions timeout:1 attempts:1";
  await assert.rejects(lookUp("_etcd-server-ssl._tcp.example.com", config), /did not respond|ETIMEOUT/);
  assert.equal(unansweredCount, 1);
});

test("a name without records fails in Go's words, with the name as it was given", () =>
  assert.rejects(lookUp("_etcd-server-ssl._tcp.example.com", "search test"), {
    message: "lookup _etcd-server-ssl._tcp.example.com: no such host",
  }));
