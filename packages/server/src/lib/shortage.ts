/**
 * Recognizes errors that mean a lack of disk space, file descriptors or memory: temporary conditions that an operator
 * can fix.
 */
import { messageOf } from "./as-error.ts";

const noSpace = "no space left on device";
const noQuota = "disk quota exceeded";
const noDescriptors = "too many open files";
const noMemory = "cannot allocate memory";

/**
 * Map from an error's `code` to the system's text for it. The code is a name in Node and a number in native libraries.
 */
const shortages = new Map<unknown, string>([
  ["ENOSPC", noSpace],
  [28, noSpace],
  ["EDQUOT", noQuota],
  // Node has no name for this error, whose number is 122 on Linux and 69 on macOS.
  [122, noQuota],
  [69, noQuota],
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
  // The innermost error is the most exact: a `DiskError` has one code for a full disk and an exceeded quota.
  let shortage: string | undefined;
  for (let cause = error, depth = 0; depth < causeDepthMax && cause instanceof Error; cause = cause.cause, depth++)
    shortage = ownShortageOf(cause) ?? shortage;
  return shortage;
}

function ownShortageOf(error: Error & { readonly code?: unknown; readonly errno?: unknown }): string | undefined {
  const known = shortages.get(error.code) ?? shortages.get(-Number(error.errno));
  if (known !== undefined) return known;

  // Some native calls report only the OS error message, without a code. For example, Node 26 ends its error for an
  // unreadable package.json with that message.
  const text = /(?:^|: )([^:]*?)\.?$/.exec(error.message.slice(-64).toLowerCase())?.[1] ?? "";
  if ([noSpace, noQuota, noDescriptors, noMemory].includes(text)) return text;

  // V8 sets no error code on a failed allocation, so match the message.
  return error instanceof RangeError && error.message.includes("allocation failed") ? noMemory : undefined;
}

/**
 * Returns the message of an error. If the error is a resource shortage, appends the OS description of the shortage
 * unless the message already contains it.
 */
export function messageWithShortage(error: unknown): string {
  const message = messageOf(error);
  const shortage = shortageOf(error);
  return shortage === undefined || message.toLowerCase().includes(shortage) ? message : `${message}: ${shortage}`;
}
