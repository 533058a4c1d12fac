import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

test("a process that has loaded koffi exits with its code although stderr cannot be synced", () => {
  const script = `
    import { closeSync } from "node:fs";
    import { nativeLibrary } from "${new URL("native-libraries.js", import.meta.url)}";
    nativeLibrary("koffi");
    closeSync(2);
    process.exit(7);`;

  const limit = { timeout: 20_000, killSignal: "SIGKILL" } as const;
  assert.equal(spawnSync(process.execPath, ["--input-type=module", "-e", script], limit).status, 7);
});
