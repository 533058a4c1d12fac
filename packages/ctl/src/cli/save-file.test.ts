import assert from "node:assert/strict";
import { test } from "node:test";
import type { Shell } from "../ports/index.ts";
import { checkOutputPath, saveFile } from "./save-file.ts";

const shell = { isSpecialFile: async (path: string) => path === "fifo" } as Shell;

test("a dash, a pipe or a device is refused as an output file before anything is written", async () => {
  for (const path of ["", "-", "fifo", "/dev/stdout", "/dev/null", "/dev/fd/3", "/proc/self/fd/1"])
    await assert.rejects(
      saveFile(shell, path, () => assert.fail("written")),
      /pass the path of a regular file/,
      path,
    );

  for (const path of ["./-", "/dev/shm/backup.db"]) await checkOutputPath(shell, path);
});
