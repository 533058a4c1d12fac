import "reflect-metadata";
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { serialOf } from "../../lib/revoked-serials.ts";
import { Authority } from "../testing/authority.ts";
import { readRevocationLists } from "./revocation-list.ts";

const dir = mkdtempSync(join(tmpdir(), "crl-"));
after(() => rmSync(dir, { recursive: true }));
let authority: Authority;

before(async () => {
  authority = await Authority.create("CN=authority");
});

function revoked(content: string | Uint8Array): string[] {
  writeFileSync(join(dir, "crl"), content);
  return readRevocationLists(join(dir, "crl")).flatMap(({ serials }) => serials);
}

const toPem = (der: Uint8Array) =>
  `-----BEGIN X509 CRL-----\n${Buffer.from(der).toString("base64")}\n-----END X509 CRL-----\n`;

/** Encodes a DER element: its tag, its length in the shortest form, and its content. */
function element(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const length = Buffer.from(
    content.length
      .toString(16)
      .padStart(8, "0")
      .replace(/^(00)+(?=..)/, ""),
    "hex",
  );
  const head = content.length < 0x80 ? length : Buffer.concat([Buffer.of(0x80 + length.length), length]);
  return Buffer.concat([Buffer.of(tag), head, content]);
}

for (const count of [0, 1, 2, 3, 5, 10, 100, 5_000])
  test(`a revocation list with ${count} serial numbers is read completely, in DER and in PEM`, () => {
    const serials = Array.from({ length: count }, (_, i) => (0x80 + i * 7).toString(16).padStart(6, "0"));
    const time = element(0x17, Buffer.from("200101000000Z"));
    const entries = serials.map((serial) => element(0x30, element(0x02, Buffer.from(serial, "hex")), time));
    const fields = [element(0x02, Buffer.of(1)), element(0x30), element(0x30), time, element(0x30, ...entries)];
    const list = element(0x30, element(0x30, ...fields), element(0x30), element(0x03));
    assert.deepEqual(revoked(list), serials.map(serialOf));
    assert.deepEqual(revoked(`# updated weekly\n${toPem(list)}`), serials.map(serialOf));
  });

test("several revocation lists in one file are combined", async () => {
  assert.deepEqual(revoked(toPem(await authority.revoke(["0a"])) + toPem(await authority.revoke(["0b"]))), ["a", "b"]);
});

test("an invalid revocation list is rejected with an error that names the file", async () => {
  const list = await authority.revoke(["0a"]);
  const certificate = new X509Certificate(authority.cert).raw;
  for (const content of ["", "junk", authority.cert, certificate, list.subarray(0, 100), Uint8Array.of(0x30, 0x80)])
    assert.throws(
      () => revoked(content),
      /crl: (no certificate revocation list \(CRL\) found|malformed DER|a PEM block has no END line)$/,
    );
});
