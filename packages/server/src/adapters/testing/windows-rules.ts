/** Makes the real file system of Linux as strict as that of Windows, which not even Wine is. */

import fs from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { mock } from "node:test";
import { system } from "../system/system.ts";

/**
 * Gives `system` the rules of Windows, and makes this process fail to move, replace or remove what it has open or
 * mapped below a path. Returns the list to which each refusal is added, because its error may be ignored.
 */
export function enforceWindowsRules(): string[] {
  Object.assign(system, { protectsOpenFiles: true });
  const refusals: string[] = [];

  const check = (path: string, replaced?: string) => {
    // A test may remove its whole folder without closing its stores.
    if (dirname(path) === tmpdir()) return;

    const held = heldFiles().find((file) => file.startsWith(`${path}/`) || file === replaced);
    if (held === undefined) return;
    refusals.push(`${path}, while ${held} is open`);
    throw Object.assign(new Error(refusals.at(-1)), { code: "EACCES" });
  };
  for (const [owner, suffix] of [
    [promises, ""],
    [fs, "Sync"],
  ] as const) {
    const calls = owner as unknown as Record<string, (path: string, other: string) => unknown>;
    for (const name of [`rename${suffix}`, `rm${suffix}`]) {
      const original = calls[name]!;
      const checked = (path: string, other: string) => {
        check(path, other);
        return original(path, other);
      };
      mock.method(calls, name, owner === fs ? checked : async (path: string, other: string) => checked(path, other));
    }
  }
  syncBuiltinESMExports();
  return refusals;
}

function heldFiles(): string[] {
  const open = fs.readdirSync("/proc/self/fd").map((descriptor) => `/proc/self/fd/${descriptor}`);
  const mapped = fs.readFileSync("/proc/self/maps", "utf8").match(/\/.*/g) ?? [];
  return [...open.filter(fs.existsSync).map((link) => fs.readlinkSync(link)), ...mapped];
}
