import assert from "node:assert/strict";
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { gunzipSync } from "node:zlib";
import type { LogRotation } from "../../ports/index.ts";
import { PinoLogger } from "./pino-logger.ts";
import { RotatingFile } from "./rotating-file.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "rotation-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

const plain: LogRotation = { sizeBytesMax: 10, ageDaysMax: 0, backupsMax: 0, usesLocalTime: false, compresses: false };

/** Opens a rotating file that writes each line immediately. */
function open(rotation: Partial<LogRotation> = {}): RotatingFile {
  const path = join(dir, "etcd.log");
  const write = (text: string) => writeFileSync(path, text, { flag: "a" });
  const file = { write, end() {}, reopen: () => write("") };
  return new RotatingFile(file, { path, rotation: { ...plain, ...rotation } });
}

const backups = () => readdirSync(dir).filter((name) => name !== "etcd.log");

test("a file that would exceed its limit is renamed with a timestamp, and a new one is started", () => {
  const file = open();
  file.write("12345\n");
  file.write("6789\n");
  const [old, ...others] = backups();
  assert.match(old!, /^etcd-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log$/);
  assert.deepEqual(others, []);
  assert.equal(readFileSync(join(dir, old!), "utf8"), "12345\n");
  assert.equal(readFileSync(join(dir, "etcd.log"), "utf8"), "6789\n");
});

test("data written by an earlier process counts toward the size limit", () => {
  open().write("12345\n");
  open().write("6789\n");
  assert.equal(backups().length, 1);
});

test("old files beyond the count or age limit are removed, and unrelated files are kept", async () => {
  const others = ["etcd-backup.log", "notes.txt"];
  const aged = ["etcd-2001-01-01T00-00-00.000.log", "etcd-2001-01-02T00-00-00.000.log.gz"];
  for (const name of [...others, ...aged]) writeFileSync(join(dir, name), "x");
  const file = open({ backupsMax: 2 });
  file.write("12345\n");
  file.write("6789\n");
  await file.tidied();
  assert.deepEqual(
    backups()
      .filter((name) => [...others, ...aged].includes(name))
      .sort(),
    [aged[1], ...others].sort(),
  );

  const strict = open({ ageDaysMax: 30 });
  strict.write("more than there is room for\n");
  await strict.tidied();
  assert.equal(backups().includes(aged[1]!), false);
});

test("a rotated file is compressed with gzip if the `compresses` option is set", async () => {
  const file = open({ compresses: true });
  file.write("12345\n");
  file.write("6789\n");
  await file.tidied();
  const [old] = backups();
  assert.match(old!, /\.log\.gz$/);
  assert.equal(gunzipSync(readFileSync(join(dir, old!))).toString(), "12345\n");
});

test("a logger loses no line when its file is rotated", () => {
  const path = join(dir, "etcd.log");
  const logger = new PinoLogger({
    level: "info",
    format: "json",
    outputs: [path],
    rotation: { ...plain, sizeBytesMax: 1000 },
  });
  for (let n = 0; n < 50; n++) logger.info(`line ${n}`);
  logger.close();
  const lines = readdirSync(dir)
    .sort()
    .flatMap((name) => readFileSync(join(dir, name), "utf8").trim().split("\n"))
    .map((line) => Number((JSON.parse(line) as { msg: string }).msg.slice("line ".length)));
  assert.deepEqual(
    lines.sort((left, right) => left - right),
    Array.from({ length: 50 }, (_, n) => n),
  );
  assert.ok(backups().length > 1);
});

test("a rotation that cannot open the new file is reported and undone, and the next one succeeds", async () => {
  const path = join(dir, "etcd.log");
  let descriptor = openSync(path, "a");
  let isExhausted = true;
  const reopen = () => {
    if (isExhausted) throw new Error("EMFILE");
    closeSync(descriptor);
    descriptor = openSync(path, "a");
  };
  const failures: unknown[] = [];
  const target = { write: (text: string) => writeSync(descriptor, text), end: () => closeSync(descriptor), reopen };
  const file = new RotatingFile(target, { path, rotation: plain, onFailure: (error) => failures.push(String(error)) });
  file.write("12345\n");
  file.write("6789\n");
  await file.tidied();
  assert.deepEqual([failures, backups()], [["Error: EMFILE"], []]);
  isExhausted = false;
  file.write("abcdef\n");
  file.end();
  assert.equal(readFileSync(join(dir, backups()[0]!), "utf8"), "12345\n6789\n");
  assert.equal(readFileSync(path, "utf8"), "abcdef\n");
});

test("a log on a full disk is rotated without hanging", { skip: !existsSync("/dev/full") && "needs /dev/full" }, () => {
  const path = join(dir, "etcd.log");
  symlinkSync("/dev/full", path);
  const logger = new PinoLogger({ level: "info", format: "json", outputs: [path], rotation: plain });
  logger.info("held back");
  logger.info("written");
  assert.match(readFileSync(path, "utf8"), /held back.*\n.*written/);
  logger.close();
});

test("after a rotation, the new log file and the compressed backup have the same permissions as the old log file", async () => {
  const file = open({ compresses: true });
  file.write("12345\n");
  chmodSync(join(dir, "etcd.log"), 0o660);

  file.write("6789\n");
  await file.tidied();

  assert.deepEqual(
    readdirSync(dir).map((name) => statSync(join(dir, name)).mode & 0o777),
    [0o660, 0o660],
  );
});

test("a new log with rotation has mode 0600, and its directory is created", () => {
  const path = join(dir, "new/etcd.log");
  new PinoLogger({ level: "info", format: "json", outputs: [path], rotation: plain }).close();

  assert.equal(statSync(path).mode & 0o777, 0o600);
});
