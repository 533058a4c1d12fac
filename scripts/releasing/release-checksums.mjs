// The checksums of a release's files, in the format of `sha256sum`.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Returns one line for each file in `folder`, apart from the one named `except`. */
export function checksumsOf(folder, { except } = {}) {
  const lines = readdirSync(folder)
    .filter((file) => file !== except)
    .sort()
    .map((file) => {
      const content = readFileSync(join(folder, file));
      return `${createHash("sha256").update(content).digest("hex")}  ${file}\n`;
    });
  return lines.join("");
}
