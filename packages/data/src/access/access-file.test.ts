import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Access, Permission } from "./access.ts";
import { readAccessFile, writeAccessFile } from "./access-file.ts";
import { planAccess } from "./plan-access.ts";

const sample = `roles:
  app:
    - { access: readwrite, prefix: "/größe/" }
    - { access: read, key: "007" }
    - { access: write, key: "a", rangeEnd: "c" }
    - { access: read, fromKey: "z" }
    - { access: read, prefix: !!binary AP8= }
    - { access: read, allKeys: true }
  "no": []
users:
  "spiffe://example.org/web":
    roles: [app, "no"]
`;

test("an access file is written as it was read, whatever its encoding and line endings", async () => {
  const fromWindows = `\ufeff${sample.replaceAll("\n", "\r\n")}`;
  for (const bytes of [Buffer.from(sample), Buffer.from(fromWindows), Buffer.from(fromWindows, "utf16le")])
    assert.equal(writeAccessFile(await readAccessFile(bytes)), sample);
});

test("a mistake that could change anybody's access is refused with its line", async () => {
  const role = (permission: string) => `roles:\n  a:\n    - { ${permission} }`;
  const mistakes: [string, RegExp][] = [
    ["", /line 1: expected a map/],
    ["user: {}", /"user" is unknown/],
    ["users:\n  - roles: [a]", /"users" must be a map/],
    ["users:\n  a: {}\n  a: {}", /line 3: "a" is already defined/],
    ["users: { a: { password: x } }", /"password" is unknown; the fields here are roles, passwordFile/],
    ["users: { a: { roles: b } }", /must be a list/],
    ["roles: { root: [{ access: read, key: a }] }", /always has all permissions/],
    [role("access: read, prefix: "), /line 3: "prefix" is empty/],
    [role("access: read, allKeys: false"), /must be true/],
    [role("access: read, key: a, prefix: true"), /exactly one of/],
    [role("access: read, key: b, rangeEnd: a"), /must sort after/],
    [role("prefix: a"), /needs "access"/],
  ];
  for (const [text, error] of mistakes) await assert.rejects(readAccessFile(Buffer.from(text)), error, text);
});

async function assertExportApplies(current: Access): Promise<void> {
  const wanted = await readAccessFile(Buffer.from(writeAccessFile(current)));
  assert.deepEqual(planAccess(current, wanted, { prunes: true, newPasswords: [], callers: [] }), []);
}

test("the export of whatever etcd can store is accepted, and changes nothing", async () => {
  const unusual = fc.constantFrom("<<", "~", "null", "a b", "\ufeffa", "\x7f\x85\u2028", "a\n", "n".repeat(2_000));
  const name = fc.oneof(unusual, fc.string({ unit: "binary", minLength: 1 }));
  const key = fc.oneof(
    fc.uint8Array({ maxLength: 2 }),
    name.map((text) => Buffer.from(text)),
  );
  const permission = fc.record({ permType: fc.nat(3), key, rangeEnd: key }) as fc.Arbitrary<Permission>;
  const user = fc.oneof(name, fc.constant("root"));

  const property = fc.asyncProperty(name, user, fc.array(permission), (role, holder, permissions) =>
    assertExportApplies({ roles: new Map([[role, permissions]]), users: new Map([[holder, { roles: [role] }]]) }),
  );
  await fc.assert(property, { numRuns: 300 });
});

test("the export of more than 10,000 users is accepted", () =>
  assertExportApplies({
    roles: new Map(),
    users: new Map(Array.from({ length: 10_001 }, (_, index) => [`u${index}`, { roles: [] }])),
  }));
