/**
 * Reads the resident set size (RSS) of this process without throwing. Node opens a file to read it, and throws if no
 * file descriptor is free.
 */

let lastBytes = 0;

/** Returns the RSS in bytes, or the last known value if it cannot be read now; never throws. */
export function residentBytes(): number {
  try {
    lastBytes = process.memoryUsage.rss();
  } catch {
    // A failure to read a statistic must not crash the member.
  }
  return lastBytes;
}
