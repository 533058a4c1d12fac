/** Checks that the files of a release depend only on the commit. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { workingTree } from "../../upgrade/index.ts";
import { output } from "./programs.ts";

/**
 * Builds the working tree's HEAD in two clones that differ in folder, umask and time zone, and compares the checksums.
 */
export async function checkReproducible(dir: string): Promise<void> {
  const sums: string[] = [];
  for (const { clone, umask, zone } of [
    { clone: join(dir, "first"), umask: "022", zone: "UTC" },
    { clone: join(dir, "with space", "second"), umask: "077", zone: "Asia/Tokyo" },
  ]) {
    const script = 'umask "$1" && git clone --quiet "$2" "$3" && cd "$3" && npm run release';
    await output(["sh", "-c", script, "sh", umask, workingTree, clone], { env: { TZ: zone } });
    sums.push(readFileSync(join(clone, "release/SHA256SUMS"), "utf8"));
  }
  assert.equal(sums[1], sums[0]);
}
