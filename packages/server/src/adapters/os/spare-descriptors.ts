/** Checks for free file descriptors before an operation that Node cannot undo if it runs out of them. */

import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import { system, usedDescriptors } from "../system/system.ts";

/**
 * Number of descriptors that must be free. It is more than one, because other threads may open files right after the
 * check.
 */
const probedCount = 4;

/** Returns whether a few more files can be opened now. It opens and closes them, which takes some microseconds. */
export function hasSpareDescriptors(): boolean {
  const opened: number[] = [];

  try {
    while (opened.length < probedCount) opened.push(openSync(devNull, "r"));
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code !== "EMFILE" && code !== "ENFILE";
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}

/**
 * Returns the number of files that can still be opened: 0 if it is below `probedCount`, and infinity if it is unknown.
 * Its cost grows with the number of open files.
 */
export function freeDescriptors(): number {
  // Reading the limit from /proc needs a descriptor too. If none were free, `descriptorLimit` would return infinity.
  return hasSpareDescriptors() ? system.descriptorLimit() - usedDescriptors() : 0;
}
