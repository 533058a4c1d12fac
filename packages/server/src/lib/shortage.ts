/**
 * Recognizes errors that mean a lack of disk space, file descriptors or memory: temporary conditions that an operator
 * can fix.
 */

const noSpace = "no space left on device";
const noDescriptors = "too many open files";
const noMemory = "cannot allocate memory";

/**
 * Map from an error's `code` to the system's text for it. The code is a name in Node and a number in native libraries.
 */
const shortages = new Map<unknown, string>([
  ["ENOSPC", noSpace],
  [28, noSpace],
  ["EDQUOT", "disk quota exceeded"],
  ["EMFILE", noDescriptors],
  [24, noDescriptors],
  ["ENFILE", "too many open files in system"],
  ["ENOMEM", noMemory],
  [12, noMemory],
  ["ERR_MEMORY_ALLOCATION_FAILED", noMemory],
]);
const causeDepthMax = 8;

/**
 * If an error or one of its causes is a lack of disk space, file descriptors or memory, returns the OS description of
 * it. Returns undefined for any other error.
 */
export function shortageOf(error: unknown): string | undefined {
  let cause = error;
  for (let depth = 0; depth < causeDepthMax && cause instanceof Error; depth++) {
    const known = shortages.get((cause as { code?: unknown }).code);
    if (known !== undefined) return known;
    // Some native calls report only the OS error message, without a code. For example, Node 26 ends its error for an
    // unreadable package.json with that message.
    const text = /(?:^|: )([^:]*?)\.?$/.exec(cause.message.slice(-64).toLowerCase())?.[1] ?? "";
    if ([noSpace, noDescriptors, noMemory].includes(text)) return text;
    // V8 sets no error code on a failed allocation, so match the message.
    if (cause instanceof RangeError && cause.message.includes("allocation failed")) return noMemory;
    cause = cause.cause;
  }
  return undefined;
}

/**
 * Returns the message of an error. If the error is a resource shortage, appends the OS description of the shortage
 * unless the message already contains it.
 */
export function messageWithShortage(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const shortage = shortageOf(error);
  return shortage === undefined || message.toLowerCase().includes(shortage) ? message : `${message}: ${shortage}`;
}
