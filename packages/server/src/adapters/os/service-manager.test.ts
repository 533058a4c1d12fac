import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { type Logger, silentLogger } from "../../ports/index.ts";
import { JournalOutput } from "../log/journal-output.ts";
import { DatagramReceiver } from "../testing/index.ts";
import { notifyServiceManager } from "./service-manager.ts";

const dir = mkdtempSync(join(tmpdir(), "notify-"));
after(() => rmSync(dir, { recursive: true }));

async function received(path: string, send: () => void): Promise<string> {
  const receiver = await DatagramReceiver.open(path);
  send();
  return receiver.next().finally(() => receiver.close());
}

for (const path of [join(dir, "notify"), `@etcd-test-${process.pid}`])
  test(`systemd is notified of readiness through ${path[0] === "@" ? "an abstract socket" : "a socket file"}`, async () => {
    const tell = () => notifyServiceManager("READY=1", { socket: path, log: silentLogger });
    assert.equal(await received(path, tell), "READY=1");
  });

test("notifyServiceManager() logs a warning if the notification socket is unreachable, but not if none is configured", () => {
  const said: string[] = [];
  const log: Logger = {
    ...silentLogger,
    warn: (message, fields) => void said.push(`${message}: ${fields?.["error"]}`),
  };
  notifyServiceManager("READY=1", { socket: undefined, log });
  notifyServiceManager("STOPPING=1", { socket: join(dir, "nobody"), log });
  assert.equal(said.length, 1);
  assert.match(said[0]!, /^failed to notify systemd: Error: cannot send to .*nobody: ENOENT$/);
});

test("journald gets each line as one message with its priority, and lines that it rejects go to the fallback output", async () => {
  const elsewhere: string[] = [];
  const otherwise = { write: (text: string) => elsewhere.push(text), end() {} };
  const line = '{"level":"warn","ts":"2026-01-01T00:00:00.000Z","msg":"slow"}';
  const path = join(dir, "journal");
  const data = await received(path, () => {
    const journal = new JournalOutput(otherwise, { path });
    journal.write(`${line}\n`);
    journal.write(`${"x".repeat(2 ** 20)}\n`);
    journal.end();
  });
  const size = String.fromCharCode(line.length, 0, 0, 0, 0, 0, 0, 0);
  assert.equal(data, `PRIORITY=4\nSYSLOG_IDENTIFIER=etcd\nMESSAGE\n${size}${line}\n`);
  new JournalOutput(otherwise, { path: join(dir, "nobody") }).write("last words\n");
  assert.deepEqual(
    elsewhere.map(({ length }) => length),
    [2 ** 20 + 1, 11],
  );
});
