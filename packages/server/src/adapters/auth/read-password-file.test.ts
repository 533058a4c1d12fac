import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { readPasswordFile } from "./read-password-file.ts";

async function read(content: string | Buffer): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), "password-"));
  try {
    writeFileSync(join(dir, "file"), content);
    return await readPasswordFile(join(dir, "file"));
  } finally {
    rmSync(dir, { recursive: true });
  }
}

test("a byte order mark and line endings are not part of the password, but spaces are", async () => {
  const utf16 = () => Buffer.from("\ufeff pä ss \r\n", "utf16le");
  for (const content of [" pä ss ", " pä ss \n", " pä ss \r\n\r\n", "\ufeff pä ss \r\n", utf16(), utf16().swap16()])
    assert.equal(await read(content), " pä ss ");
  assert.equal(await read(`${"x".repeat(72)}\n`), "x".repeat(72));
});

test("a password file is rejected if it is blank, has several lines, exceeds 72 bytes or is in Latin-1", async () => {
  await assert.rejects(read("\ufeff \r\n"), /is empty/);
  await assert.rejects(read("root\nsecret\n"), /several lines/);
  await assert.rejects(read("ä".repeat(37)), /longer than 72 bytes/);
  await assert.rejects(read(Buffer.from("päss", "latin1")), /save it as UTF-8/);
});
