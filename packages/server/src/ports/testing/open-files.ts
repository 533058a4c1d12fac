/**
 * The rules of Windows for open files, which a fake disk asserts. Node opens files with `FILE_SHARE_DELETE`, so an open
 * file itself can be renamed or removed. But it keeps its name until it is closed, and pins the directories above it.
 */
import { assert } from "../../lib/assert.ts";

/** The open files of one disk, and their present paths. Each method throws if Windows would refuse its operation. */
export class OpenFiles {
  readonly paths = new Map<object, string>();

  /** Checks a rename, and follows the file that it moves. */
  rename(from: string, to: string): void {
    this.remove(from);
    this.create(to);
    for (const [file, path] of this.paths) if (path === from) this.paths.set(file, to);
  }

  /** Checks that no open file is below a path. */
  remove(directory: string): void {
    for (const path of this.paths.values())
      assert(!path.startsWith(`${directory}/`), () => `Windows cannot move or remove ${directory}: ${path} is open`);
  }

  /** Checks that no open file has a name, or had it when it was removed. */
  create(name: string): void {
    for (const path of this.paths.values()) assert(path !== name, () => `Windows cannot replace ${name}: it is open`);
  }
}
