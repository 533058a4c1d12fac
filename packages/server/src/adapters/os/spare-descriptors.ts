/** Checks for free file descriptors before an operation that Node cannot undo if it runs out of them. */
import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import { descriptorLimit } from "../net/connection-limit.ts";
import { usedDescriptors } from "./descriptor-watch.ts";

/** More than one, because other threads may open files right after the check. */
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

/** Returns the number of files that can still be opened; infinity if that is unknown. Takes a pass over all open files. */
export function freeDescriptors(): number {
  // Counting needs a descriptor too, and would report no limit without one.
  return hasSpareDescriptors() ? descriptorLimit() - usedDescriptors() : 0;
}
