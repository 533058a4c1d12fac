/** A temporary folder for a restored copy of the data, which must not outlive the command. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onProcessEnd } from "@etcd-ts/wire/node";

/**
 * Runs `use` with a new private folder in `parent`, or in the system's temporary folder. Removes it afterwards, also on
 * a signal.
 */
export async function withScratchDirectory<Result>(
  parent: string | undefined,
  use: (path: string) => Promise<Result>,
): Promise<Result> {
  const path = mkdtempSync(join(parent ?? tmpdir(), "etcd-archive-"));
  const remove = () => rmSync(path, { recursive: true, force: true });
  const cancel = onProcessEnd(remove);

  try {
    return await use(path);
  } finally {
    cancel();
    remove();
  }
}
